galaxy_info:
  author: Lockstep
  description: Installs the Lockstep reboot agent as a service
  license: Apache-2.0
  min_ansible_version: '2.14'
dependencies: []

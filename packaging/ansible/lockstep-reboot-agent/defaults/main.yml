# Path to the Debian package or RPM on the control node. If empty, Lockstep must already be installed.
lockstep_package: ''
# The join token printed by "lockstep reboot init", and agent options such as --serves URL.
lockstep_reboot_token: ''
lockstep_reboot_options: ''
# Alternative to a token: environment variables to write to /etc/lockstep/reboot-agent.env, such as LOCKSTEP_ENDPOINTS
# and LOCKSTEP_REBOOT_OPTIONS.
lockstep_reboot_settings: {}

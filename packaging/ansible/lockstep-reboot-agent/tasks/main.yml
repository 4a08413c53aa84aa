- name: Check the settings
  ansible.builtin.assert:
    that:
      - lockstep_reboot_settings.LOCKSTEP_ENDPOINTS | default('') | length > 0
      - "'--group' in lockstep_reboot_settings.LOCKSTEP_REBOOT_OPTIONS | default('')"
      - lockstep_reboot_settings.values() | select('search', '\n') | list | length == 0
    fail_msg: >-
      Set either lockstep_reboot_token or lockstep_reboot_settings. The settings must contain LOCKSTEP_ENDPOINTS and
      LOCKSTEP_REBOOT_OPTIONS (including --group), and values must not contain line breaks.
    quiet: true
  when: lockstep_reboot_token == ''

- name: Copy the package
  ansible.builtin.copy:
    src: '{{ lockstep_package }}'
    dest: /var/cache/{{ lockstep_package | basename }}
    mode: '0644'
  when: lockstep_package != ''

- name: Install the Debian package
  ansible.builtin.apt:
    deb: /var/cache/{{ lockstep_package | basename }}
  when: lockstep_package is search('\.deb$')

- name: Install the RPM
  ansible.builtin.dnf:
    name: /var/cache/{{ lockstep_package | basename }}
    disable_gpg_check: true
  when: lockstep_package is search('\.rpm$')

- name: Join the fleet
  ansible.builtin.import_tasks: join.yml
  when: lockstep_reboot_token != ''

- name: Write the settings
  ansible.builtin.template:
    src: reboot-agent.env
    dest: /etc/lockstep/reboot-agent.env
    # May contain a password.
    mode: '0600'
  diff: false
  notify: Restart the agent
  when: lockstep_reboot_token == ''

- name: Enable the service
  ansible.builtin.systemd:
    name: lockstep-reboot-agent.service
    enabled: true
    state: started
    daemon_reload: true
  when: lockstep_reboot_token == ''

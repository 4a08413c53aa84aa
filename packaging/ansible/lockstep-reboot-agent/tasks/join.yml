- name: Run lockstep reboot join
  ansible.builtin.command:
    cmd: lockstep reboot join - --output json -- {{ lockstep_reboot_options }}
    stdin: '{{ lockstep_reboot_token }}'
  register: lockstep_joined
  changed_when: lockstep_joined.rc == 0 and (lockstep_joined.stdout | from_json).isChanged
  # Hiding the token also hides all output, so the next tasks report any errors and warnings.
  no_log: true
  failed_when: false

- name: Report why the host failed to join
  ansible.builtin.fail:
    msg: '{{ lockstep_joined.stderr or lockstep_joined.msg }}'
  when: lockstep_joined.rc | default(0) != 0 and not ansible_check_mode

- name: Show the warnings
  ansible.builtin.debug:
    msg: '{{ lockstep_joined.stderr_lines }}'
  when: lockstep_joined.stderr | default('') != ''

- name: Wait until the cluster can do without {{ ringmain_turn }}
  ansible.builtin.command: "{{ ringmain_script }} ok-to-stop"
  changed_when: false
  when: ringmain_plan.action == 'restart'

# A failure is reported by the last task. A `rescue` section would also run for the other hosts.
- name: Apply the change and wait for the replicas of {{ ringmain_turn }}
  ansible.builtin.command: "{{ ringmain_script }} {{ ringmain_plan.action }} wait"
  changed_when: true
  failed_when: false
  register: ringmain_changed

- name: Log in as a client to {{ ringmain_turn }}
  ansible.builtin.command:
    argv: "{{ ringmain_login }}"
  delegate_to: localhost
  vars:
    ansible_become: false
  changed_when: false
  failed_when: false
  register: ringmain_second_login
  when: ringmain_changed.rc == 0 and ringmain_admitting | length > 0

- name: Keep the change or take it back on {{ ringmain_turn }}
  ansible.builtin.command: >-
    {{ ringmain_script }} {{ 'restore' if ringmain_changed.rc != 0 or ringmain_second_login.rc | default(0) != 0 else 'finish' }}
  changed_when: "'restore' in ringmain_ended.cmd"
  failed_when: "'finish' in ringmain_ended.cmd and ringmain_ended.rc != 0"
  register: ringmain_ended

- name: Stop if the change has failed on {{ ringmain_turn }}
  ansible.builtin.fail:
    msg: >-
      {{ (ringmain_changed.stderr_lines if ringmain_changed.rc != 0 else ringmain_locked_out + ringmain_second_login.stderr_lines)
         + (ringmain_ended.stdout_lines if ringmain_ended.rc == 0 else ringmain_not_restored + ringmain_ended.stderr_lines) }}
  vars:
    ringmain_locked_out:
      - The node does not admit a client after the change. If that is intended, name client properties for the new
        settings in ringmain_login_file, or set it to ''.
    ringmain_not_restored:
      - The role could not take the change back. Run the playbook with the settings that worked.
  when: "'restore' in ringmain_ended.cmd"

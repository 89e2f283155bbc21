- name: Wait until the cluster can do without {{ ringmain_turn }}
  ansible.builtin.command: "{{ ringmain_script }} ok-to-stop"
  changed_when: false

- name: Restart for {{ hostvars[ringmain_turn].ringmain_plan.changes }}
  ansible.builtin.command: "{{ ringmain_script }} restart"
  changed_when: true

- name: Wait for the replicas of {{ ringmain_turn }}
  ansible.builtin.command: "{{ ringmain_script }} wait"
  changed_when: false

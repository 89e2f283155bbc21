- name: Tune without a restart
  ansible.builtin.command: "{{ ringmain_script }} update"
  changed_when: true
  when: ringmain_plan.action == 'update'

- name: Start the nodes that are down
  ansible.builtin.command: "{{ ringmain_script }} start"
  changed_when: true
  when: ringmain_plan.action == 'start'

# A new cluster forms only when all controllers run. So the batch with the last of them waits for earlier batches too.
- name: Wait until the started nodes are in sync # noqa: run-once[task]
  ansible.builtin.command: "{{ ringmain_script }} wait"
  delegate_to: "{{ item }}"
  run_once: true
  changed_when: false
  loop: "{{ ringmain_visited if ansible_play_batch | intersect(ringmain_controllers) else ansible_play_batch }}"
  when:
    - ringmain_unvisited | intersect(ringmain_controllers) | length == 0
    - hostvars[item].ringmain_plan.action == 'start'

- name: Stop if a node that needs no turn is damaged
  ansible.builtin.fail:
    msg: This node refuses the other nodes, so the role stops none of them. Run the playbook with the settings that worked.
  when:
    - ringmain_plan.is_damaged
    - inventory_hostname not in ringmain_waiting
    - ringmain_waiting | reject('in', ringmain_damaged) | list | length > 0

- name: Log in to each node as a client
  ansible.builtin.command:
    argv: "{{ ringmain_login }}"
  delegate_to: localhost
  vars:
    ansible_become: false
  changed_when: false
  failed_when: false
  register: ringmain_first_login
  when:
    - (ringmain_login_file or '') | length > 0
    - ringmain_waiting | length > 0
    - ringmain_plan.node | string | length > 0

- name: Stop if a node that needs no turn locks clients out
  ansible.builtin.fail:
    msg: >-
      This node does not admit a client, so the role stops no other node. Correct its settings, or set
      ringmain_login_file to '' to go on without this check. {{ ringmain_first_login.stderr }}
  when:
    - ringmain_first_login.rc | default(0) != 0
    - inventory_hostname not in ringmain_waiting
    - ringmain_waiting | select('in', ringmain_admitting) | reject('in', ringmain_damaged) | list | length > 0

- name: Warn that the logins of clients are not checked # noqa: run-once[task]
  ansible.builtin.debug:
    msg: >-
      Warning: No node admits a client with {{ ringmain_login_file }}, so a change that locks clients out is not noticed.
      {{ ringmain_first_login.stderr | default('') }}
  run_once: true
  when: ringmain_first_login is not skipped and ringmain_admitting | length == 0

# Each pass of the loop is for one host, and the linear strategy ends it before the next. All hosts include every pass,
# or the passes would run in the order in which the hosts respond.
- name: Change the nodes one at a time
  ansible.builtin.include_tasks:
    file: turn.yml
    apply:
      when: ringmain_turn == inventory_hostname
  loop: "{{ ringmain_turns }}"
  loop_control:
    loop_var: ringmain_turn

- name: Replace certificates and tune without a restart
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

# Each pass of the loop is for one host, and the linear strategy ends it before the next. All hosts include every pass,
# or the passes would run in the order in which the hosts respond. Brokers that have joined adopt the cluster's settings
# when they start, so they come last.
- name: Restart the nodes one at a time
  ansible.builtin.include_tasks:
    file: restart.yml
    apply:
      when: ringmain_turn == inventory_hostname
  loop: "{{ (ringmain_controllers + ringmain_brokers) | select('in', ansible_play_batch) | list }}"
  loop_control:
    loop_var: ringmain_turn
  when: hostvars[ringmain_turn].ringmain_plan.action == 'restart'

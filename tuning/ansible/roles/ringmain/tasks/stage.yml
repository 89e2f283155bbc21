# Copies everything to the node's staging directory, which the service does not read, and sets ringmain_plan.
- name: Create the missing certificates and passwords # noqa: run-once[task]
  ansible.builtin.command:
    argv: >-
      {{ [ringmain_command, 'secure', ringmain_controllers | join(','), '--directory', ringmain_security_directory]
         + (['--brokers', ringmain_brokers | join(',')] if ringmain_brokers else []) }}
  delegate_to: localhost
  # The keyword `become` would yield to this variable of an inventory.
  vars:
    ansible_become: false
  run_once: true
  changed_when: true
  when:
    - ringmain_secure | bool
    - >-
      [ringmain_security_directory ~ '/node-'] | product(ansible_play_hosts_all, ['.properties']) | map('join')
      | reject('file') | list | length > 0

- name: Compare the settings with the node's
  # Check mode has not created the node's file.
  when: not ansible_check_mode or not ringmain_secure | bool or ringmain_node_file is file
  check_mode: false
  block:
    - name: Create the staging directory
      ansible.builtin.file:
        path: "{{ ringmain_stage }}/files"
        state: directory
        mode: "0700"
      changed_when: false

    - name: Note what the role of release 0.7 has written
      ansible.builtin.command:
        cmd: cp -p ringmain.properties written.properties
        chdir: "{{ ringmain_stage }}"
        creates: written.properties
        removes: ringmain.properties
      changed_when: false

    - name: Stage the package, the scripts and your files
      ansible.builtin.copy:
        src: "{{ item.1 }}"
        dest: "{{ ringmain_stage }}/{{ item.0 }}"
        mode: "{{ '0700' if item.0 == 'node.sh' else '0600' }}"
      loop: >-
        {{ [['ringmain.' ~ ringmain_package_format, ringmain_package], ['node.sh', 'node.sh'], ['change.sh', 'change.sh']]
           + ringmain_files | map('regex_replace', '^', 'files/') | zip(ringmain_files.values()) | map('list') | list }}
      diff: false
      changed_when: false

    # The items are only names, so that neither the output nor the log has a secret.
    - name: Stage the configuration and the certificates
      ansible.builtin.template:
        src: "{{ 'store.j2' if item in ringmain_stores else 'properties.j2' }}"
        dest: "{{ ringmain_stage }}/{{ 'files/' if item in ringmain_stores else '' }}{{ item }}"
        mode: "0600"
      loop: >-
        {{ ['ringmain.properties', 'client.properties']
           + (ringmain_stores | reject('in', ringmain_files) | list if ringmain_secure | bool else []) }}
      diff: false
      changed_when: false

    - name: Validate the configuration and compare it with the node's
      ansible.builtin.command: "{{ ringmain_script }} {{ 'check' if ansible_check_mode else 'prepare' }}"
      environment:
        ROLE_SUPER_USERS: "{{ ringmain_node_keys.get('super.users', '') }}"
      changed_when: false
      register: ringmain_compared
  always:
    - name: Remove the staging directory of check mode
      ansible.builtin.file:
        path: "{{ ringmain_stage }}"
        state: absent
      changed_when: false
      when: ansible_check_mode

- name: Note what the node needs
  ansible.builtin.set_fact:
    ringmain_plan: >-
      {{ {'action': 'stage', 'changes': 'new certificates'} if ringmain_compared is skipped
         else ringmain_compared.stdout | from_json }}

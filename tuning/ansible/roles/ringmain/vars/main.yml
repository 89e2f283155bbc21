ringmain_stage: /var/lib/ringmain-ansible{{ '.check' if ansible_check_mode else '' }}
ringmain_script: "{{ ringmain_stage }}/node.sh"
ringmain_package_format: "{{ 'rpm' if ringmain_package.endswith('.rpm') else 'deb' }}"
ringmain_brokers: "{{ ansible_play_hosts_all | reject('in', ringmain_controllers) | list }}"
ringmain_start_options: >-
  {{ '--cluster ' ~ ringmain_controllers | join(',') if inventory_hostname in ringmain_controllers
     else '--join ' ~ ringmain_controllers[0] ~ ':' ~ ringmain_internal_port }}

# A file of `ringmain secure` has its certificates inline, where a change needs a restart. The role moves them to files.
ringmain_node_file: "{{ ringmain_security_directory }}/node-{{ inventory_hostname }}.properties"
ringmain_node_text: "{{ lookup('ansible.builtin.file', ringmain_node_file) if ringmain_secure | bool else '' }}"
ringmain_node_keys: >-
  {{ dict(ringmain_node_text | regex_replace('\\\r?\n *', '') | regex_findall('(?m)^([\w.-]+)=([^\r\n]*)')) }}
ringmain_stores:
  keystore.pem: [ssl.keystore.key, ssl.keystore.certificate.chain]
  truststore.pem: [ssl.truststore.certificates]
ringmain_store_settings:
  ssl.keystore.type: PEM
  ssl.keystore.location: /etc/ringmain/files/keystore.pem
  ssl.keystore.key: null
  ssl.keystore.certificate.chain: null
  ssl.truststore.type: PEM
  ssl.truststore.location: /etc/ringmain/files/truststore.pem
  ssl.truststore.certificates: null

# A damaged node may refuse the role, so each node asks the others.
ringmain_other_controllers: "{{ ringmain_controllers | reject('eq', inventory_hostname) | list }}"
ringmain_peers: "{{ (ringmain_controllers + ringmain_brokers) | reject('eq', inventory_hostname) | list }}"

# Where the filter ringmain_texts looks up how a number or a boolean was written.
ringmain_sources: "{{ ansible_inventory_sources | list + [playbook_dir ~ '/playbook.yml'] }}"
ringmain_added_super_users: >-
  {{ ({'super.users': ringmain_super_users} | ringmain_texts('ringmain_super_users', []))['super.users'] or '' }}
ringmain_properties:
  ringmain.properties: >-
    {{ {'log.dirs': '/var/lib/ringmain'}
       | combine(ringmain_node_keys, ringmain_store_settings if ringmain_secure | bool else {})
       | combine(ringmain_settings | ringmain_texts('ringmain_settings', ringmain_sources))
       | combine(ringmain_host_settings | ringmain_texts('ringmain_host_settings', ringmain_sources))
       | ringmain_with_super_users(ringmain_node_keys.get('super.users'), ringmain_added_super_users) }}
  client.properties: >-
    {{ {'bootstrap.servers': (ringmain_other_controllers or ringmain_controllers)
                             | product([ringmain_internal_port]) | map('join', ':') | join(',')}
       | combine([{'security.protocol': 'SSL'}, ringmain_store_settings] if ringmain_secure | bool else {})
       | combine(ringmain_client_settings | ringmain_texts('ringmain_client_settings', ringmain_sources)) }}

# The hosts that need a turn. Those that are damaged or lock clients out come first. Brokers that have joined adopt the
# cluster's settings when they start, so they come last.
ringmain_waiting: >-
  {{ (ringmain_controllers + ringmain_brokers) | select('in', ansible_play_batch) | map('extract', hostvars)
     | selectattr('ringmain_plan.action', 'in', ['restart', 'reload']) | map(attribute='inventory_hostname') | list }}
ringmain_damaged: >-
  {{ ringmain_waiting | map('extract', hostvars) | selectattr('ringmain_plan.is_damaged')
     | map(attribute='inventory_hostname') | list }}
ringmain_turns: "{{ (ringmain_damaged + ringmain_waiting | reject('in', ringmain_admitting) | list + ringmain_waiting) | unique }}"

# The request goes to the node's advertised address, and another node would refuse it. A client gives up at the first
# bootstrap server that refuses its login, so a node that is one of them is asked directly.
ringmain_login_address: >-
  {{ (lookup('ansible.builtin.file', ringmain_login_file, errors='ignore') or '')
     | regex_findall('(?m)^bootstrap.servers *[=:](?:.*,)? *(' ~ inventory_hostname | regex_escape ~ ':[0-9]+)') }}
ringmain_login: >-
  {{ [ringmain_command, 'config', 'describe', 'broker', ringmain_plan.node | string, '--timeout', '10s',
      '--command-config', ringmain_login_file]
     + (['--bootstrap', ringmain_login_address[0]] if ringmain_login_address else []) }}
# The hosts that admitted a client before their turn.
ringmain_admitting: >-
  {{ ansible_play_hosts_all | map('extract', hostvars) | selectattr('ringmain_first_login.rc', 'defined')
     | selectattr('ringmain_first_login.rc', 'eq', 0) | map(attribute='inventory_hostname') | list }}

# The hosts of this batch and of earlier ones.
ringmain_visited: >-
  {{ ansible_play_hosts_all | map('extract', hostvars) | selectattr('ringmain_plan', 'defined')
     | map(attribute='inventory_hostname') | list }}
ringmain_unvisited: "{{ ansible_play_hosts_all | reject('in', ringmain_visited) | list }}"

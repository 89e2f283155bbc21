ringmain_stage: /var/lib/ringmain-ansible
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

ringmain_properties:
  ringmain.properties: >-
    {{ {'log.dirs': '/var/lib/ringmain'}
       | combine(ringmain_node_keys, ringmain_store_settings if ringmain_secure | bool else {})
       | combine(ringmain_settings, ringmain_host_settings) }}
  client.properties: >-
    {{ {'bootstrap.servers': ringmain_controllers | product([ringmain_internal_port]) | map('join', ':') | list}
       | combine([{'security.protocol': 'SSL'}, ringmain_store_settings] if ringmain_secure | bool else {})
       | combine(ringmain_client_settings) }}

# The hosts of this batch and of earlier ones.
ringmain_visited: >-
  {{ ansible_play_hosts_all | map('extract', hostvars) | selectattr('ringmain_plan', 'defined')
     | map(attribute='inventory_hostname') | list }}
ringmain_unvisited: "{{ ansible_play_hosts_all | reject('in', ringmain_visited) | list }}"

# meta/argument_specs.yml describes these variables.
ringmain_settings: {}
ringmain_host_settings: {}
ringmain_accept_changes: []
ringmain_super_users: []
ringmain_secure: true
ringmain_security_directory: "{{ playbook_dir }}/ringmain-security"
ringmain_command: ringmain
ringmain_files: {}
ringmain_client_settings: {}
ringmain_login_file: "{{ ringmain_security_directory ~ '/admin.properties' if ringmain_secure | bool else '' }}"
ringmain_internal_port: "{{ 9094 if ringmain_secure | bool else 9092 }}"
ringmain_tune_profile: ""
ringmain_max_wait_seconds: 600
ringmain_apply_file: ""
ringmain_apply_options: >-
  {{ ['--command-config', ringmain_security_directory ~ '/admin.properties'] if ringmain_secure | bool
     else ['--bootstrap', ringmain_controllers | join(',')] }}

# Nodes and clients reach each other by these names. If SSH needs another address, set ansible_host.
ringmain_nodes:
  hosts:
    kafka1:
    kafka2:
    kafka3:
  vars:
    ansible_pipelining: true
    ringmain_controllers: [kafka1, kafka2, kafka3]
    # For the RPM, the pattern is ringmain-*.rpm.
    ringmain_package: "{{ query('fileglob', playbook_dir ~ '/../../build/ringmain_*.deb') | sort | last }}"
    ringmain_command: "{{ playbook_dir }}/../../build/ringmain"
    ringmain_security_directory: "{{ playbook_dir }}/../../ringmain-security"
    ringmain_settings:
      log.dirs: [/var/lib/ringmain]

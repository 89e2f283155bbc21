argument_specs:
  main:
    short_description: Install, configure and upgrade a Ringmain cluster, one node at a time
    options:
      ringmain_package:
        description: The package, on the control node. It is an RPM if its name ends with .rpm, and otherwise a Debian package.
        type: path
        required: true
      ringmain_controllers:
        description:
          - The inventory names of the nodes that are both controllers and brokers. The other hosts join as brokers.
          - A position in the list is a node id, so the role refuses to change the list of a node that has data.
        type: list
        elements: str
        required: true
      ringmain_settings:
        description:
          - Keys of ringmain.properties. A list is joined with commas, and null removes a key that the role would set.
        type: dict
      ringmain_host_settings:
        description: Keys that take precedence over ringmain_settings, such as a host's broker.rack.
        type: dict
      ringmain_accept_changes:
        description:
          - The keys whose change the role has refused, and which are to change anyway. Pass it with -e, for one run.
        type: list
        elements: str
      ringmain_super_users:
        description:
          - Principals such as User:ops that are added to super.users.
          - With ringmain_secure, that key always keeps the admin and the nodes' own principal.
        type: list
        elements: str
      ringmain_secure:
        description: Whether the nodes get the certificates, listeners and users of `ringmain secure`.
        type: bool
        default: true
      ringmain_security_directory:
        description:
          - The directory of `ringmain secure` on the control node, by default ringmain-security beside the playbook.
          - The command runs only if a node's file is missing.
        type: path
      ringmain_command:
        description: The program on the control node, for `ringmain secure`, `ringmain apply` and the login.
        type: str
        default: ringmain
      ringmain_files:
        description:
          - Your own key stores and trust stores. Each key is a name in /etc/ringmain/files, and its value a file on the
            control node. They are replaced without a restart, on one node at a time.
        type: dict
      ringmain_client_settings:
        description:
          - The client properties with which a node asks the cluster whether it may stop and whether it is in sync.
          - They need Describe on the cluster and on all topics. With ringmain_secure, the node's certificate is used.
          - With DescribeConfigs on the cluster, the role also warns of stored settings that override the file.
        type: dict
      ringmain_login_file:
        description:
          - The client properties with which the control node logs in to each node before and after a change. They need
            bootstrap.servers, and DescribeConfigs on the cluster.
          - The default is admin.properties if ringmain_secure is true. If it is empty, the role does not log in.
        type: str
      ringmain_internal_port:
        description: The port of the inter-broker listener, by default 9094 with ringmain_secure and 9092 without.
        type: int
      ringmain_tune_profile:
        description: The profile that ringmain-tune.service applies, such as auto. If it is empty, nothing is tuned.
        type: str
        default: ""
      ringmain_max_wait_seconds:
        description: How long to wait until a node may stop, and again until it is in sync.
        type: int
        default: 600
      ringmain_apply_file:
        description: A file for `ringmain apply`, which runs on the control node after the last node.
        type: str
        default: ""
      ringmain_apply_options:
        description:
          - All options of `ringmain apply`. The default is --command-config with admin.properties if ringmain_secure is
            true, and otherwise --bootstrap with the controllers.
        type: list
        elements: str

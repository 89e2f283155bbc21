galaxy_info:
  role_name: ringmain
  namespace: ringmain
  author: Ringmain maintainers
  description: Installs, configures and upgrades a Ringmain cluster, one node at a time.
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [bookworm]
dependencies: []

# From the top of the checkout: ansible-playbook -i tuning/ansible/inventory.yml tuning/ansible/playbook.yml
- name: Run a Ringmain cluster
  hosts: ringmain_nodes
  become: true
  gather_facts: false
  roles:
    - ringmain

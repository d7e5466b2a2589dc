# Claims an address for each host of the inventory, with the stock Kubernetes module:
#
#     ansible-playbook -i INVENTORY claim.yaml -e address_class=office
#
# `-e claim_state=absent` gives them back.
- name: Addresses from ipledger
  hosts: all
  gather_facts: false
  vars:
    claim_state: present
  tasks:
    - name: Claim an address, and wait until it is bound
      delegate_to: localhost
      kubernetes.core.k8s:
        kubeconfig: "{{ lookup('env', 'IPLEDGER_KUBECONFIG') }}"
        state: "{{ claim_state }}"
        definition:
          apiVersion: local.sdn.cozystack.io/v1alpha1
          kind: IPAddressClaim
          metadata:
            name: "{{ inventory_hostname }}"
            namespace: default
          spec:
            className: "{{ address_class }}"
        wait: true
        wait_sleep: 1
        wait_condition: "{{ {'type': 'Bound'} if claim_state == 'present' else omit }}"
      register: claim

    - name: Show the address
      when: claim_state == 'present'
      ansible.builtin.debug:
        msg: "{{ inventory_hostname }} has {{ claim.result.status.addresses[0].address }}"

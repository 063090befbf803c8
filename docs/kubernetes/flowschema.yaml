# Lets the renewals of a namespace pass before other requests when the API server is overloaded.
# They then share the seats of the cluster's own elections, so name only accounts with few locks.
# Replace `default` twice. Only an administrator of the cluster may apply this.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: leasehold
spec:
  priorityLevelConfiguration: {name: leader-election}
  matchingPrecedence: 1000
  distinguisherMethod: {type: ByUser}
  rules:
    - subjects:
        - kind: ServiceAccount
          serviceAccount: {namespace: default, name: "*"}
      resourceRules:
        - apiGroups: [coordination.k8s.io]
          resources: [leases]
          namespaces: [default]
          verbs: [get, create, update]

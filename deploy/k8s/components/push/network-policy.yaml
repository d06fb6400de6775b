# Lets servers reach the push services of browsers, receivers of webhooks and linked pages, which may be at any public address.
# Public buckets and identity providers need this component, too. Leave it out only if you use none of these.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: push
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rookery
  policyTypes: [Egress]
  egress:
    - to:
        - ipBlock:
            cidr: 0.0.0.0/0
            except: [10.0.0.0/8, 100.64.0.0/10, 169.254.0.0/16, 172.16.0.0/12, 192.168.0.0/16]
        - ipBlock:
            cidr: 2000::/3
      ports:
        - protocol: TCP
          port: 443

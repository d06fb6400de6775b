apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: rookery-self-signed
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: rookery-link-authority
spec:
  isCA: true
  commonName: Rookery links
  secretName: rookery-link-authority
  # Renewing an authority takes three steps: docs/operate/cluster.md has them.
  duration: 87600h
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Never
  issuerRef:
    name: rookery-self-signed
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: rookery-link
spec:
  ca:
    secretName: rookery-link-authority
---
# Servers read it again when it was renewed.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: rookery-link
spec:
  secretName: rookery-link
  dnsNames: [any.rookery.internal]
  usages: [server auth, client auth]
  duration: 2160h
  renewBefore: 720h
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  issuerRef:
    name: rookery-link

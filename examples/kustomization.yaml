# kubernetes.yaml with certificates. See docs/guides/production.md.
# The pods share one template, so each pod can read the keys of the others.
#
#   rxraft certs certs \
#     --host rxraft-client,rxraft-client.default,rxraft-client.default.svc.cluster.local \
#     --peers "$(for n in 0 1 2; do echo rxraft-$n=rxraft-$n.rxraft:7101; done)"
#   for n in 0 1 2; do kubectl create secret generic rxraft-$n --from-file=certs/rxraft-$n; done
#   kubectl apply -k examples
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [kubernetes.yaml]
patches:
  - target: { kind: StatefulSet }
    patch: |
      - { op: test, path: /spec/template/spec/containers/0/args/5, value: --insecure }
      - { op: replace, path: /spec/template/spec/containers/0/args/5, value: --certs=$(RXRAFT_CERTS) }
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: { name: rxraft }
      spec:
        template:
          spec:
            containers:
              - name: rxraft
                env:
                  - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
                  - { name: RXRAFT_CERTS, value: /certs/$(POD) }
                startupProbe: { httpGet: { scheme: HTTPS } }
                readinessProbe: { httpGet: { scheme: HTTPS } }
                livenessProbe: { httpGet: { scheme: HTTPS } }
                # A mount with subPath would not get renewed certificates.
                volumeMounts:
                  - { name: certs-0, mountPath: /certs/rxraft-0, readOnly: true }
                  - { name: certs-1, mountPath: /certs/rxraft-1, readOnly: true }
                  - { name: certs-2, mountPath: /certs/rxraft-2, readOnly: true }
            volumes:
              - { name: certs-0, secret: { secretName: rxraft-0 } }
              - { name: certs-1, secret: { secretName: rxraft-1 } }
              - { name: certs-2, secret: { secretName: rxraft-2 } }

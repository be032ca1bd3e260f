extension Shapes {
    /// Flat where a real one is deep and nobody here looks: `any`.
    static let text = """
        ObjectMeta:
          name: string
          generateName: string
          namespace: string
          uid: string
          resourceVersion: string
          selfLink: string
          generation: integer
          creationTimestamp: time
          deletionTimestamp: time
          deletionGracePeriodSeconds: integer
          labels: map
          annotations: map
          finalizers: [string, set]
          ownerReferences: [Owner, uid]
          managedFields: any
        Owner:
          apiVersion!: string
          kind!: string
          name!: string
          uid!: string
          controller: boolean
          blockOwnerDeletion: boolean
        Namespace: {spec: any, status: any}
        CustomResourceDefinition: {spec!: any, status: any}
        Node:
          spec: {podCIDR: string, podCIDRs: any, providerID: string, taints: any, unschedulable: boolean}
          status: any
        StorageClass:
          provisioner!: string
          parameters: map
          reclaimPolicy: string = Delete
          volumeBindingMode: string = Immediate
          allowVolumeExpansion: boolean
          allowedTopologies: any
          mountOptions: any
        Secret: {type: string = Opaque, data: bytes, stringData: map, immutable: boolean}
        Lease:
          spec:
            holderIdentity: string
            leaseDurationSeconds: integer
            leaseTransitions: integer
            acquireTime: micro
            renewTime: micro
        Event:
          involvedObject!:
            apiVersion: string
            kind: string
            namespace: string
            name: string
            uid: string
            resourceVersion: string
            fieldPath: string
          reason: string
          message: string
          type: string
          count: integer
          firstTimestamp: time
          lastTimestamp: time
          eventTime: micro
          action: string
          source: {component: string, host: string}
          reportingComponent: string
          reportingInstance: string
          related: any
          series: any
        PodDisruptionBudget:
          spec:
            minAvailable: intstr
            maxUnavailable: intstr
            selector: Selector
            unhealthyPodEvictionPolicy: string
          status: any
        Selector: {matchLabels: map, matchExpressions: any}
        PersistentVolumeClaim:
          spec!:
            accessModes: [string]
            resources: {requests: any, limits: any}
            storageClassName: string
            volumeMode: string = Filesystem
            volumeName: string
            selector: Selector
            dataSource: any
            dataSourceRef: any
            volumeAttributesClassName: string
          status: any
        Service:
          spec!:
            type: string = ClusterIP
            clusterIP: string
            clusterIPs: any
            ports: [ServicePort, port, protocol]
            selector: selector
            publishNotReadyAddresses: boolean
            sessionAffinity: string = None
            sessionAffinityConfig: any
            ipFamilies: any
            ipFamilyPolicy: string
            externalName: string
            externalIPs: any
            externalTrafficPolicy: string
            internalTrafficPolicy: string
            loadBalancerIP: string
            loadBalancerClass: string
            loadBalancerSourceRanges: any
            allocateLoadBalancerNodePorts: boolean
            healthCheckNodePort: integer
            trafficDistribution: string
          status: any
        ServicePort:
          name: string
          port!: integer
          protocol: string = TCP
          targetPort: intstr
          nodePort: integer
          appProtocol: string
        Pod: {spec!: PodSpec, status: any}
        PodSpec:
          containers!: [Container, name]
          initContainers: [Container, name]
          volumes: [Volume, name]
          restartPolicy: string = Always
          terminationGracePeriodSeconds: integer = 30
          activeDeadlineSeconds: integer
          dnsPolicy: string = ClusterFirst
          dnsConfig: any
          nodeSelector: selector
          nodeName: string
          serviceAccountName: string = default
          serviceAccount: string
          automountServiceAccountToken: boolean
          enableServiceLinks: boolean
          hostNetwork: boolean
          hostPID: boolean
          hostIPC: boolean
          hostUsers: boolean
          hostname: string
          subdomain: string
          setHostnameAsFQDN: boolean
          hostAliases: any
          shareProcessNamespace: boolean
          securityContext:
            runAsUser: integer
            runAsGroup: integer
            runAsNonRoot: boolean
            fsGroup: integer
            fsGroupChangePolicy: string
            supplementalGroups: any
            seccompProfile: Seccomp
            seLinuxOptions: any
            sysctls: any
          imagePullSecrets: [Reference, name]
          affinity: any
          tolerations: any
          topologySpreadConstraints: any
          schedulerName: string = default-scheduler
          priority: integer
          priorityClassName: string
          preemptionPolicy: string
          runtimeClassName: string
          readinessGates: any
          schedulingGates: any
          overhead: any
          os: any
        Reference: {name: string}
        Seccomp: {type!: string, localhostProfile: string}
        Container:
          name!: string
          image: string
          imagePullPolicy: string
          command: [string]
          args: [string]
          workingDir: string
          env: [Variable, name]
          envFrom: any
          ports: [ContainerPort, containerPort, protocol]
          resources: {requests: any, limits: any, claims: any}
          volumeMounts: [Mount, mountPath]
          volumeDevices: any
          livenessProbe: Probe
          readinessProbe: Probe
          startupProbe: Probe
          lifecycle: any
          restartPolicy: string
          terminationMessagePath: string = /dev/termination-log
          terminationMessagePolicy: string = File
          stdin: boolean
          stdinOnce: boolean
          tty: boolean
          securityContext:
            runAsUser: integer
            runAsGroup: integer
            runAsNonRoot: boolean
            privileged: boolean
            allowPrivilegeEscalation: boolean
            readOnlyRootFilesystem: boolean
            capabilities: {add: [string], drop: [string]}
            seccompProfile: Seccomp
            seLinuxOptions: any
            procMount: string
        Variable: {name!: string, value: string, valueFrom: any}
        ContainerPort: {name: string, containerPort!: integer, protocol: string = TCP, hostPort: integer, hostIP: string}
        Mount:
          name!: string
          mountPath!: string
          subPath: string
          subPathExpr: string
          readOnly: boolean
          mountPropagation: string
        Probe:
          httpGet: {path: string, port!: intstr, scheme: string = HTTP, host: string, httpHeaders: any}
          tcpSocket: {port!: intstr, host: string}
          exec: {command: [string]}
          grpc: {port!: integer, service: string}
          initialDelaySeconds: integer
          timeoutSeconds: integer = 1
          periodSeconds: integer = 10
          successThreshold: integer = 1
          failureThreshold: integer = 3
          terminationGracePeriodSeconds: integer
        Volume:
          name!: string
          persistentVolumeClaim: {claimName!: string, readOnly: boolean}
          secret: {secretName: string, items: any, defaultMode: integer = 420, optional: boolean}
          configMap: any
          emptyDir: any
          projected: any
          downwardAPI: any
          ephemeral: any
          csi: any
          image: any
          hostPath: any
          nfs: any
        """
}

#!/bin/bash
# A kubeadm host made of namespaces, for KubeadmSite.swift. As PID 1 it sets the host up. Under the names below, it stands in
# for the host's programs. etcd is real, and uses mutual TLS.
set -euo pipefail
pki=/etc/kubernetes/pki
manifests=/etc/kubernetes/manifests
encryption=/etc/kubernetes/enc/enc.yaml

# boot NAME ADDRESS SHARED_DIRECTORY QUORATE ETCD_DIRECTORY [KUBE_APISERVER]
boot() {
    mount -n -t tmpfs -o mode=755 tmpfs /run
    mkdir -p /run/test/{bin,shared,upper,work}
    mount -n --bind "$3" /run/test/shared
    # Bind mounts let an unprivileged user run programs from a private directory.
    provide() { touch "/run/test/bin/$2" && mount -n --bind -o ro "$1" "/run/test/bin/$2"; }
    provide "$4" quorate
    provide "$5/etcd" etcd
    provide "$5/etcdctl" etcdctl
    if [ -n "${6:-}" ]; then provide "$6" kube-apiserver; fi
    for name in sudo systemctl kubeadm ctl set-keys put-secret get-secret; do install -m755 "$0" "/run/test/bin/$name"; done
    mount -n -t overlay -o lowerdir=/etc,upperdir=/run/test/upper,workdir=/run/test/work overlay /etc
    mount -n -t tmpfs -o mode=755 tmpfs /var
    mount -n -t tmpfs tmpfs /tmp
    mount -n --bind /run/test/shared /mnt
    rm -rf /etc/quorate /etc/kubernetes /etc/systemd/system/quorate.service.d
    mkdir /etc/quorate /var/lib
    grep -q ^quorate: /etc/passwd || echo quorate:x:64000:64000::/var/lib/quorate:/bin/false >>/etc/passwd
    grep -q ^quorate: /etc/group || echo quorate:x:64000: >>/etc/group
    mkdir -m1777 /var/tmp
    mkdir -m700 /var/lib/quorate
    echo "$1" >/proc/sys/kernel/hostname
    echo "$2" >/run/test/address
    ip link set lo up
    echo ready
    # PID 1 reaps orphans while it waits. The limit ends the hosts of a test process that crashed.
    sleep 1200 &
    wait $!
}

is_running() { [ -s "/run/test/$1.pid" ] && grep -qs '^State:.[^Z]' "/proc/$(<"/run/test/$1.pid")/status"; }

# start USER PROGRAM ARGUMENT...
start() {
    if is_running "$2"; then return; fi
    setsid setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}" </dev/null >>"/run/test/shared/$HOSTNAME-$2.log" 2>&1 &
    echo $! >"/run/test/$2.pid"
}

# After `protect`, the real service can read every file by a capability. Root stands in for that.
start_controller() {
    local user=quorate socket=unix:/run/quorate/quorate.sock
    if [ -d /etc/systemd/system/quorate.service.d ]; then user=root; fi
    install -d -m700 -o $user -g $user /var/lib/quorate /run/quorate
    cd /var/lib/quorate
    start $user quorate run /etc/quorate --data-dir "$PWD/controller" --listen $socket --log-format text
    # Type=notify
    while is_running quorate && ! quorate get ec --server $socket >/dev/null 2>&1; do sleep 0.05; done
}

# sudo [-u USER] COMMAND...
run_as() {
    cd /run/test/shared
    if [ "$1" = -u ]; then exec setpriv --reuid "$2" --regid "$2" --clear-groups "${@:3}"; fi
    SUDO_COMMAND="$*" exec "$@"
}

service_manager() {
    if [ "$1" = --quiet ]; then shift; fi
    case "$*" in
        "cat quorate"*) printf '[Service]\nExecStart=/run/test/bin/quorate run /etc/quorate\n' ;;
        show*MainPID*) if is_running quorate; then cat /run/test/quorate.pid; else echo 0; fi ;;
        show*UnitFileState*) if [ -e /run/test/enabled ]; then echo enabled; else echo disabled; fi ;;
        "enable quorate"*) touch /run/test/enabled ;;
        "disable quorate"*) rm -f /run/test/enabled ;;
        "enable --now quorate") service_manager enable quorate && start_controller ;;
        "start quorate"*) start_controller ;;
        "stop quorate"*)
            if is_running quorate; then kill "$(</run/test/quorate.pid)"; fi
            while is_running quorate; do sleep 0.05; done
            rm -rf /run/quorate
            ;;
        "restart quorate"*) service_manager stop quorate && service_manager start quorate ;;
        "start kubelet")
            mapfile -t flags < <(sed -n 's/^    - --/--/p' $manifests/etcd.yaml)
            start root etcd "${flags[@]}"
            ;;
        # Pods keep running when the kubelet stops.
        "stop kubelet" | daemon-reload | show*) ;;
        *) echo "systemctl $*: not supported on a test host" >&2 && exit 1 ;;
    esac
}

# certificate NAME [OPENSSL_FLAG...]
certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -subj "/CN=${1/\//-}" \
        -keyout "$pki/$1.key" -out "$pki/$1.crt" "${@:2}"
}

# static_pod NAME DIRECTORY FLAG...
static_pod() {
    cat <<END
apiVersion: v1
kind: Pod
metadata: {name: $1, namespace: kube-system}
spec:
  volumes: [{name: own, hostPath: {path: $2}}, {name: pki, hostPath: {path: $pki}}]
  containers:
  - name: $1
    volumeMounts: [{name: own, mountPath: $2}, {name: pki, mountPath: $pki}]
    command:
END
    printf '    - %s\n' "$1" "${@:3}"
}

# `kubeadm certs` creates a cluster's keys. `kubeadm init` needs them, and starts a member of INITIAL_CLUSTER, or the only one.
bootstrap() {
    mkdir -p $pki/etcd $manifests
    if [ "$1" = certs ]; then
        for name in ca front-proxy-ca etcd/ca; do certificate $name; done
        openssl ecparam -genkey -name prime256v1 -noout -out $pki/sa.key
        openssl ec -in $pki/sa.key -pubout -out $pki/sa.pub
        return
    fi
    if [ "${2:-}" = --config ]; then grep -q ClusterConfiguration "$3"; fi
    for name in server peer healthcheck-client; do
        certificate etcd/$name -CA $pki/etcd/ca.crt -CAkey $pki/etcd/ca.key -addext basicConstraints=CA:FALSE \
            -addext "subjectAltName=IP:$address,IP:127.0.0.1"
    done
    static_pod kube-apiserver "${encryption%/*}" --encryption-provider-config=$encryption >$manifests/kube-apiserver.yaml
    static_pod etcd /var/lib/etcd --name="$HOSTNAME" --data-dir=/var/lib/etcd \
        --initial-cluster="${INITIAL_CLUSTER:-$HOSTNAME=https://$address:2380}" \
        --listen-client-urls="https://127.0.0.1:2379,https://$address:2379" --advertise-client-urls="https://$address:2379" \
        --{listen,initial-advertise}-peer-urls="https://$address:2380" \
        --{,peer-}client-cert-auth=true --{,peer-}trusted-ca-file=$pki/etcd/ca.crt \
        --cert-file=$pki/etcd/server.crt --key-file=$pki/etcd/server.key \
        --peer-cert-file=$pki/etcd/peer.crt --peer-key-file=$pki/etcd/peer.key >$manifests/etcd.yaml
    service_manager start kubelet
}

# set-keys NAME...: writes the encryption configuration. A key's secret is the SHA-256 of its name.
set_keys() {
    mkdir -p "${encryption%/*}"
    {
        printf 'apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n'
        printf 'resources:\n- resources: [secrets]\n  providers:\n  - aescbc:\n      keys:\n'
        for name; do printf '      - {name: %s, secret: "%s"}\n' "$name" "$(secret "$name")"; done
    } >$encryption.new
    mv $encryption.new $encryption
}

secret() { printf %s "$1" | openssl sha256 -binary | base64; }

# aes KEY_NAME [-d]. The IV is sixteen times the character 0.
aes() { openssl enc -aes-256-cbc -K "$(printf %s "$1" | sha256sum | cut -c1-64)" -iv "$(printf '30%.0s' {1..16})" "${@:2}"; }

# put-secret NAME KEY_NAME
put_secret() {
    {
        printf 'k8s:enc:aescbc:v1:%s:%016d' "$2" 0
        printf '{"apiVersion":"v1","kind":"Secret","metadata":{"name":"%s","namespace":"default"}}' "$1" | aes "$2"
    } | ctl put "/registry/secrets/default/$1"
}

# get-secret NAME: prints the name of its key and the plaintext. Fails unless this host's configuration has that key.
get_secret() {
    ctl get "/registry/secrets/default/$1" --print-value-only | head -c -1 >/run/test/value
    name=$(head -n1 /run/test/value | cut -d: -f5)
    grep -qF "$(secret "$name")" $encryption || { echo "$encryption lacks the key \"$name\"" && exit 1; }
    echo "$name"
    tail -c +$((36 + ${#name})) /run/test/value | aes "$name" -d
}

if [ $$ = 1 ]; then
    boot "$@"
    exit
fi
[ -f /run/test/address ] || { echo "this is not a test host" >&2 && exit 1; }
address=$(</run/test/address)
case ${0##*/} in
    sudo) run_as "$@" ;;
    systemctl) service_manager "$@" ;;
    kubeadm) bootstrap "$@" ;;
    set-keys) set_keys "$@" ;;
    put-secret) put_secret "$@" ;;
    get-secret) get_secret "$@" ;;
    ctl)
        exec etcdctl --endpoints "https://$address:2379" --dial-timeout 60s --command-timeout 60s --cacert $pki/etcd/ca.crt \
            --cert $pki/etcd/healthcheck-client.crt --key $pki/etcd/healthcheck-client.key "$@"
        ;;
esac

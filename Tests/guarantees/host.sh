#!/bin/bash
# A host made of namespaces. As PID 1 it mounts the host's disks. Under the names systemctl and sudo it stands in for those.
set -euo pipefail
enabled=/etc/systemd/system/multi-user.target.wants

# boot NAME IMAGE_PREFIX: /etc and /var are separate file systems, so that a sync of one does not save the other.
boot() {
    # Nothing is written back by a timer, so a power cut loses all that was not synced.
    local options=loop,noauto_da_alloc,noinit_itable,commit=3600
    mount -n -t tmpfs -o mode=755 tmpfs /run
    mount -n -t tmpfs tmpfs /dev/shm
    mkdir -m700 /run/system /run/quorate /run/services
    mount -n -t ext4 -o $options "$2.etc" /run/system
    mount -n -t ext4 -o $options "$2.var" /var
    mkdir -p /run/system/{upper,scratch}
    mount -n -t overlay -o lowerdir=/etc,upperdir=/run/system/upper,workdir=/run/system/scratch overlay /etc
    if [ ! -d /var/lib ]; then
        rm -rf /etc/quorate /etc/kubernetes /etc/systemd/system/quorate.service.d $enabled
        mkdir -p /etc/quorate /etc/default $enabled /var/lib
        grep -q ^quorate: /etc/passwd || echo quorate:x:64000:64000::/var/lib/quorate:/bin/false >>/etc/passwd
        grep -q ^quorate: /etc/group || echo quorate:x:64000: >>/etc/group
        cp /srv/fstab /etc/fstab
        mkdir -m1777 /var/tmp
        mkdir -m700 /var/lib/quorate /var/home
        sync -f /run/system /var
    fi
    echo "$1" >/proc/sys/kernel/hostname
    ip link set lo up
    echo ready
    # PID 1 reaps orphans while it waits.
    while true; do
        sleep 3600 &
        wait $! || true
    done 2>/dev/null
}

is_running() { [ -s "/run/services/$1" ] && grep -qs '^State:.[^Z]' "/proc/$(<"/run/services/$1")/status"; }

# launch SERVICE COMMAND...
launch() {
    if is_running "$1"; then return; fi
    setsid "${@:2}" </dev/null >>"/srv/logs/$HOSTNAME-$1.log" 2>&1 &
    echo $! >"/run/services/$1"
}

start() {
    local flags=()
    cd /var/lib/quorate
    case $1 in
        quorate)
            if [ -f /etc/default/quorate ]; then mapfile -t flags </etc/default/quorate; fi
            launch quorate quorate run /etc/quorate --data-dir "$PWD/controller" --log-format text \
                --metrics-listen 0.0.0.0:7303 "${flags[@]}"
            ;;
        quorate-agent) launch quorate-agent quorate agent ;;
        kubelet)
            [ -f /etc/kubernetes/manifests/etcd.yaml ] || return 0
            mapfile -t flags < <(sed -n 's/^    - --/--/p' /etc/kubernetes/manifests/etcd.yaml)
            launch etcd etcd "${flags[@]}"
            ;;
    esac
}

# The kubelet has no process here, and its pods keep running when it stops.
stop() {
    if is_running "$1"; then kill "$(<"/run/services/$1")"; fi
    while is_running "$1"; do sleep 0.05; done
    rm -f "/run/services/$1"
}

service_manager() {
    if [ "$1" = --quiet ]; then shift; fi
    local service=${*: -1} unit
    service=${service%.service}
    case "$*" in
        cat*) printf '[Service]\nExecStart=%s run /etc/quorate\n' "$(command -v quorate)" ;;
        show*MainPID*) if is_running "$service"; then cat "/run/services/$service"; else echo 0; fi ;;
        show*UnitFileState*) if [ -L "$enabled/$service.service" ]; then echo enabled; else echo disabled; fi ;;
        enable*) ln -sf "/usr/lib/systemd/system/$service.service" "$enabled/" ;;
        disable*) rm -f "$enabled/$service.service" ;;
        start*) start "$service" ;;
        stop*) stop "$service" ;;
        restart*) stop "$service" && start "$service" ;;
        default)
            for unit in "$enabled"/*.service; do
                if [ -L "$unit" ]; then start "$(basename "$unit" .service)"; fi
            done
            ;;
        daemon-reload | show*) ;;
        *) echo "systemctl $*: not supported on a test host" >&2 && exit 1 ;;
    esac
}

if [ $$ = 1 ]; then boot "$@"; fi
[ -d /run/services ] || { echo "this is not a test host" >&2 && exit 1; }
case ${0##*/} in
    sudo) exec "$@" ;;
    systemctl) service_manager "$@" ;;
esac

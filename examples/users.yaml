# Three members that require a user from every client. The controller creates `root` with the password in the file, and enables
# authentication. In the directory where the controller was started:
#   (umask 077; openssl rand -hex 24 > users-root)
#   quorate apply -f users.yaml
#   quorate wait ec users --for condition=Available
#   quorate certificates client users
#   export ETCDCTL_CACERT=users-client/ca.crt ETCDCTL_CERT=users-client/client.crt ETCDCTL_KEY=users-client/client.key
#   etcdctl --endpoints "$(quorate endpoints users)" --user "root:$(cat users-root)" role list
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: users
spec:
  replicas: 3
  tls: {}                            # without it passwords travel in plaintext
  auth:
    rootPasswordFile: ./users-root   # relative to the controller's working directory; edit it to change the password

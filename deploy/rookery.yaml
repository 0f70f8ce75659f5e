# List all settings:  rookery config --defaults
# Check this file:    rookery config --config /etc/rookery/rookery.yaml
data: /var/lib/rookery/data
listen: 127.0.0.1:8080
# In a cluster, set this machine's address on every node. A node that has lost its data then refuses to start.
# Create the cluster once, with `rookery init --config` and this file. Give the other nodes a join-token.
# gossip: 10.0.0.1:7946
# Without a token, the admin address admits root and the members of the group rookery.
admin: 127.0.0.1:9090
# admin-token-file: /etc/rookery/admin-token
# With the token and TLS, the address may be one that other machines reach.
# admin-tls-cert: /etc/rookery/admin.crt
# admin-tls-key: /etc/rookery/admin.key

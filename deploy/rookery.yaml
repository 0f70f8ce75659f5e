# List all settings:  rookery config --defaults
# Check this file:    rookery config --config /etc/rookery/rookery.yaml
data: /var/lib/rookery/data
listen: 127.0.0.1:8080
# The admin address has no authentication: every user of this machine can reach it.
admin: 127.0.0.1:9090

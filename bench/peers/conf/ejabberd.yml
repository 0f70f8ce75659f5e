# XMPP over WebSocket without TLS, stream management and offline storage, as the
# package configures them, with what limits a load test lifted: the shaper,
# fail2ban, the size of the caches, and the number of messages that are stored for
# a user. Passwords are plain, so that no hashing is measured at connect. A room
# takes any number of occupants, and does not send each the presence of all others.
hosts:
  - "@HOST@"
loglevel: warning
cache_size: infinity
listen:
  -
    port: @PORT@
    ip: "127.0.0.1"
    module: ejabberd_http
    backlog: 4096
    request_handlers:
      /ws: ejabberd_http_ws
  -
    port: @API@
    ip: "127.0.0.1"
    module: ejabberd_http
    backlog: 4096
    request_handlers:
      /api: mod_http_api
auth_method: internal
auth_password_format: plain
disable_sasl_mechanisms:
  - "digest-md5"
  - "X-OAUTH2"
acl:
  local:
    user_regexp: ""
  loopback:
    ip:
      - 127.0.0.0/8
access_rules:
  local:
    allow: local
  c2s:
    allow: all
api_permissions:
  "loopback":
    who:
      ip: 127.0.0.0/8
    what:
      - "register"
shaper_rules:
  max_user_sessions: 10
  max_user_offline_messages: 100000
  c2s_shaper: none
modules:
  mod_caps: {}
  mod_carboncopy: {}
  mod_client_state: {}
  mod_disco: {}
  mod_http_api: {}
  mod_last: {}
  mod_muc:
    max_users: 100000
    default_room_options:
      max_users: 100000
      presence_broadcast: []
  mod_offline:
    access_max_user_messages: max_user_offline_messages
  mod_ping: {}
  mod_privacy: {}
  mod_private: {}
  mod_roster:
    versioning: true
  mod_stream_mgmt:
    resend_on_timeout: if_offline

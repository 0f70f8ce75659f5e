openapi: 3.1.0
info:
  title: Rookery
  version: "1"
  summary: The REST calls of a Rookery node.
  description: |
    Accounts, devices, tokens, profiles, blocks, groups and media, and messages for clients
    without a WebSocket. docs/protocol.md describes the WebSocket, which shares
    this port and schema, and defines the terms.

    - Bodies other than files are JSON with `Content-Type: application/json` (enforced only for browsers),
      at most 64 KiB (512 KiB for a message, a new group, a status post, a lookup or an upload of prekeys) and 32 levels deep.
      A field that is unknown, repeated, of the wrong type or not UTF-8 is refused by name, and nothing changes.
    - A call that deletes, removes or bans also refuses a parameter or a body that it does not take. `{}` counts as no body.
    - 64-bit numbers (`seq`, `order`, `time`) are strings; numbers are accepted too.
      `null` is the same as an omitted field. Other forms of protobuf's JSON mapping, such as
      an enum's number, are accepted, but use the forms given here. Ignore unknown
      fields in responses.
    - Lengths are in bytes of UTF-8, which JSON Schema cannot express. The formats
      `max-N-bytes` and `M-to-N-bytes` give them. `uint64` is a 64-bit number.
    - Every error is `application/problem+json`; decide by `code`, then `reason`.
      429 and 503 carry `Retry-After`, and 401 carries `WWW-Authenticate`. Each call lists its
      responses; `default` covers the rest, such as 500 `internal`, a server bug.
      An unknown path gets 404, and an unknown method 405 with `Allow`.
      Invalid HTTP (a bad request line, headers above 16 KiB) gets a plain 400,
      417 or 431, and the connection is closed.
    - HEAD works wherever GET does, with the same headers.
    - A call or option that a new version adds gets 409 `failed_precondition` until the operator
      has finished the upgrade (docs/upgrading.md).
    - After 503 with reason `outcome_unknown`, the request may or may not have taken effect.
      A message is always safe to resend with its id; for other calls, check before repeating.
    - By default a device may make 64 requests a second, with a burst of 512. A request that
      changes a profile, a block, a group or its own keys, unlinks, or gets a token, counts as 8. A group's members,
      messages or receipts count as 4. Every 4 members of a new group, and every 4 listed
      groups, add 1. A refusal may take 250 ms.
      Registration and calls that take a password are also limited per address (or
      IPv6 /64) and per user, to 5 a second with a burst of 50.
    - The response comes within 5 s of the request's last byte, or of the end of `wait`.
      Storing a file may take longer.
  license: { name: see LICENSE }
servers:
  - url: http://127.0.0.1:8080
security:
  - token: []
tags:
  - { name: accounts }
  - { name: devices }
  - { name: messages }
  - name: contacts
    description: |
      docs/reference/contacts.md explains who sees a status post.
  - name: conversations
    description: |
      docs/reference/conversations.md explains what is listed and counted.
  - name: keys
    description: |
      docs/reference/prekeys.md explains the key directory.
  - name: groups
    description: |
      docs/reference/groups.md explains roles, events and receipts.
  - name: media
    description: |
      docs/reference/media.md explains lifetime, links and limits.
  - name: vault
    description: |
      docs/reference/media.md explains what a vault keeps.
  - name: uploads
    description: |
      Resumable uploads by tus 1.0. Responses carry `Tus-Resumable`. A client that cannot send PATCH
      or DELETE may POST to the upload with `X-HTTP-Method-Override`.
  - name: server
    description: |
      For an application's backend, with an API key; see docs/developers/backend.md. A key may make 5,000 requests a second
      on each node by default.
  - name: push
    description: |
      docs/reference/push.md explains when a device is notified.
  - { name: users }
  - { name: node }

paths:
  /v1/users:
    get:
      tags: [contacts]
      operationId: searchUsers
      summary: Search the directory of users
      description: Without the setting `directory` it gets 409.
      parameters:
        - { name: q, in: query, required: true, description: "1 to 16 words, in at most 1,024 bytes. Each must begin a word of the id or the name.", schema: { type: string } }
      responses:
        "200":
          description: The first 20 matches, by id.
          content:
            application/json:
              schema:
                type: object
                required: [users]
                properties:
                  users:
                    type: array
                    items:
                      type: object
                      required: [user, name]
                      properties:
                        user: { $ref: "#/components/schemas/UserId" }
                        name: { type: string }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The setting `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "409": { $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [accounts]
      operationId: register
      summary: Register a user
      description: |
        The ids `.` and `..` are refused. A login finds the account in any case.
        With a registration webhook, the operator's service decides. It sees the user id, the
        name, the client's address and `proof`, never the password, and may be called again for
        a repeated request. 503 means that no user was registered.
        With an external identity provider there is no registration: see `login`.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [user, password]
              properties:
                user: { $ref: "#/components/schemas/UserId" }
                name: { $ref: "#/components/schemas/Name" }
                password: { $ref: "#/components/schemas/NewPassword" }
                invite: { type: string, description: The code or the link of an invitation. Required if registration is by invitation. }
                proof: { type: string, maxLength: 4096, format: max-4096-bytes, description: "For a registration webhook: whatever its operator requires, such as a code." }
            example: { user: alice, name: Alice, password: correct horse }
      responses:
        "201":
          description: Registered. No device is linked yet.
          content:
            application/json:
              schema:
                type: object
                required: [user]
                properties: { user: { $ref: "#/components/schemas/UserId" } }
              example: { user: alice }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "403": { description: "Reason `registration_closed`, `invite_required`, `registration_refused` (the detail is the operator's message) or `outside_issuer`.", $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "`already_exists`: the id is taken, in this or another case.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/users/{id}:
    parameters:
      - { $ref: "#/components/parameters/UserPath" }
    get:
      tags: [users]
      operationId: getProfile
      summary: The profile of a user, as far as you may see it
      responses:
        "200":
          description: The profile. Empty and hidden fields are omitted; `privacy` appears only in your own. Under `look-up`, a user whom you know only as an author has only `name`, `picture` and `bot`.
          content: { application/json: { schema: { $ref: "#/components/schemas/Profile" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The setting `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "404": { $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    patch:
      tags: [users]
      operationId: patchProfile
      summary: Change your profile
      description: Omitted fields are unchanged, also within `privacy`.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: { $ref: "#/components/schemas/Name" }
                picture: { type: string, maxLength: 256, format: max-256-bytes, description: An opaque id. }
                about: { type: string, maxLength: 512, format: max-512-bytes }
                privacy: { $ref: "#/components/schemas/Privacy" }
            example: { about: Climbing, privacy: { lastSeen: CONTACTS } }
      responses:
        "200":
          description: The updated profile.
          content: { application/json: { schema: { $ref: "#/components/schemas/Profile" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "`picture` is already the picture of 256 users and groups.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [accounts]
      operationId: deleteAccount
      summary: Delete your account
      description: |
        Unlinks all devices, ends their sessions and deletes their waiting messages. Requires the
        password or, with an external identity provider, an issuer token for this user
        that names no device. If that token has the claim `auth_time`, it must be at most 10 minutes ago.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                password: { $ref: "#/components/schemas/Password" }
                token: { $ref: "#/components/schemas/IssuerToken" }
              anyOf:
                - required: [password]
                - required: [token]
      responses:
        "204": { description: Deleted. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "Another user's account; or reason `wrong_password` (also for a wrong token, or one from an old login) or `outside_issuer`.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/users/{id}/password:
    parameters:
      - { $ref: "#/components/parameters/UserPath" }
    put:
      tags: [accounts]
      operationId: setPassword
      summary: Change your password
      description: Devices stay linked and tokens stay valid, unless `logoutOthers` is set.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [old, new]
              properties:
                old: { $ref: "#/components/schemas/Password" }
                new: { $ref: "#/components/schemas/NewPassword" }
                logoutOthers: { type: boolean, description: Unlinks all other devices and the evicted ones. Their sessions have ended when the answer comes. }
      responses:
        "204": { description: Changed. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "Another user's account; or reason `wrong_password` or `outside_issuer`.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/users/{id}/blocks:
    parameters:
      - { $ref: "#/components/parameters/UserPath" }
    get:
      tags: [users]
      operationId: listBlocks
      summary: List the users that you have blocked
      description: In order of id. While `end` is false, ask again with `after` set to `next`. A page may be short or empty before the end.
      parameters:
        - name: after
          in: query
          description: Only users with a higher id.
          allowEmptyValue: true
          schema: { type: string, pattern: "^([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)?$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [users, next, end]
                properties:
                  users: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                  next: { type: string, description: The `after` of the next page. }
                  end: { type: boolean }
              example: { users: [mallory], next: mallory, end: true }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/PermissionDenied" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/users/{id}/blocks/{user}:
    parameters:
      - { $ref: "#/components/parameters/UserPath" }
      - name: user
        in: path
        required: true
        description: The user to block or unblock.
        schema: { $ref: "#/components/schemas/UserId" }
    put:
      tags: [users]
      operationId: block
      summary: Block a user
      description: A blocked user's messages get `sent` and are dropped. That user sees what the privacy setting `NOBODY` shows, and no `picture` or `about`. The block ends if its account is deleted.
      responses:
        "204": { description: "The user is blocked." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "`failed_precondition`: the limit of 4096 blocked users is reached.", $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [users]
      operationId: unblock
      summary: Unblock a user
      responses:
        "204": { description: "The user is not blocked." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/PermissionDenied" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/devices:
    post:
      tags: [devices]
      operationId: login
      summary: Log in, which links a new device
      description: |
        Takes `user` and `password`. With an external identity provider it takes instead, as the
        bearer token, an issuer token that names no device; `user` is then optional, and the
        account is created on first use.
      security:
        - {}
        - token: []
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                user: { $ref: "#/components/schemas/UserId" }
                password: { $ref: "#/components/schemas/Password" }
                deviceName: { type: string, maxLength: 64, format: max-64-bytes, description: For the list of devices. }
                backlog: { type: boolean, description: Is ignored. }
                encryptedBacklog: { type: boolean, description: Is ignored. }
                replaceOldest: { type: boolean, description: "At the limit of devices, unlinks the one that was seen least recently." }
              dependentRequired:
                password: [user]
            example: { user: alice, password: correct horse, deviceName: phone }
      responses:
        "201":
          description: The device, its first token and its refresh token. Log in once per device, then renew the token.
          content: { application/json: { schema: { $ref: "#/components/schemas/Token" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { description: "User or password, or the issuer token, is wrong.", $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "Reason `outside_issuer`: passwords are disabled. Without a reason: `user` does not match the token.", $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "Reason `too_many_devices`: unlink one of `devices`, or set `replaceOldest`.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [devices]
      operationId: listDevices
      summary: List your devices
      responses:
        "200":
          description: All linked devices.
          content:
            application/json:
              schema:
                type: object
                required: [devices]
                properties:
                  devices:
                    type: array
                    items:
                      type: object
                      required: [device, linkedAt]
                      properties:
                        device: { $ref: "#/components/schemas/DeviceId" }
                        name: { type: string }
                        linkedAt: { type: string, format: date-time }
                        lastSeen: { type: string, format: date-time, description: "When it was last used." }
                        current: { type: boolean, description: True for the calling device. }
                  firstDevice:
                    type: integer
                    minimum: 1
                    description: The lowest device id that this account can have had. A lower id belonged to a deleted account of the same name.
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/devices/{id}:
    parameters:
      - name: id
        in: path
        required: true
        schema: { $ref: "#/components/schemas/DeviceId" }
    patch:
      tags: [devices]
      operationId: renameDevice
      summary: Rename one of your devices
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [name]
              properties:
                name: { type: string, minLength: 1, maxLength: 64, format: max-64-bytes }
            example: { name: Kitchen tablet }
      responses:
        "204": { description: Renamed. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such device.", $ref: "#/components/responses/NotFound" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [devices]
      operationId: unlinkDevice
      summary: Unlink one of your devices
      description: >-
        Returns once the device's tokens and sessions have ended, and your groups know. A device logs out by unlinking itself. After
        `outcome_unknown`, repeat the call: 404, or 401 for your own device, means unlinked.
      responses:
        "204": { description: Unlinked. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such device.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/evicted-devices:
    delete:
      tags: [devices]
      operationId: unlinkEvictedDevices
      summary: Make your evicted devices erase their chats
      description: >-
        The devices that the server has unlinked for absence or `replaceOldest` then get `device_unlinked` in place of `device_lost`.
      responses:
        "204": { description: "Done, even if there were none." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/tokens:
    post:
      tags: [devices]
      operationId: renewToken
      summary: Renew a device's token
      description: |
        Takes a valid token and no body; or `refreshToken` alone; or `user`, `device` and `password` and no token.
        With an external identity provider, an issuer token that names no device, together
        with `device`, replaces the password.
      parameters:
        - name: serverId
          in: query
          description: From the device's last token. If it is not this server's, a 401 has the reason `other_server`.
          schema: { type: string }
        - name: reportLost
          in: query
          description: With `refreshToken`, and the device's last token in `Authorization`. If a restore has lost the device, or the server has unlinked it by itself, the 401 has the reason `device_lost`.
          schema: { type: boolean }
      security:
        - token: []
        - {}
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                user: { $ref: "#/components/schemas/UserId" }
                device: { $ref: "#/components/schemas/DeviceId" }
                password: { $ref: "#/components/schemas/Password" }
                refreshToken: { type: string, description: From the login. It is valid for as long as the device is linked. }
              dependentRequired:
                user: [device]
                password: [user, device]
      responses:
        "201":
          description: The token. The old one stays valid until it expires.
          content: { application/json: { schema: { $ref: "#/components/schemas/Token" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "Reason `outside_issuer`: passwords are disabled. Without a reason: `user` does not match the token.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/issuer/tokens:
    post:
      tags: [accounts]
      operationId: redeemCode
      summary: Redeem the web app's authorization code at the identity provider
      description: |
        The node sends the code to the provider's token endpoint, as the client `issuer-client-id` and
        with its secret, if it has one. It makes no other grant, and never returns a refresh token.
        A call counts as a login of its address. A node makes at most 32 at once, for up to 10 s each.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [code, codeVerifier, redirectUri]
              properties:
                code: { type: string, minLength: 1, maxLength: 8192, format: max-8192-bytes }
                codeVerifier: { type: string, pattern: "^[A-Za-z0-9._~-]{43,128}$", description: PKCE's verifier. }
                redirectUri: { type: string, minLength: 1, maxLength: 2048, format: max-2048-bytes, description: As in the authorization request. }
      responses:
        "200":
          description: The provider's tokens. One of them is the issuer token for `POST /v1/devices`, which verifies it.
          content:
            application/json:
              schema:
                type: object
                required: [idToken]
                properties:
                  idToken: { type: string }
                  accessToken: { type: string }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "403": { description: The provider refused the code or the client., $ref: "#/components/responses/PermissionDenied" }
        "404": { description: The node serves no web app that logs in at a provider., $ref: "#/components/responses/NotFound" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/messages:
    post:
      tags: [messages]
      operationId: send
      summary: Send a message
      description: |
        Takes the fields of the `send` frame. The id, in the body or as Idempotency-Key, makes
        the call safe to repeat: a message is accepted once. To keep the order within a
        conversation, wait for each response before the next send.
      parameters:
        - name: Idempotency-Key
          in: header
          required: false
          description: The message id, optionally in double quotes. It must equal `id` if both are given.
          schema: { $ref: "#/components/schemas/MessageId" }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Send" }
            example: { id: 01935b3e-6f2c-7a4e-9d1b-2c3d4e5f6a7b, to: { user: bob }, kind: TEXT, payload: aGVsbG8= }
      responses:
        "200":
          description: The message is on disk. `duplicate` is set if it was accepted earlier.
          content: { application/json: { schema: { $ref: "#/components/schemas/Sent" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member of that group, or only its admins may send; or `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "409": { description: "Reason `devices_mismatch`, with `missing` and `extra`; or `members_changed`, if `epoch` is not the group's.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        "507": { description: "The recipient's mailbox is full, or this sender's share of it.", $ref: "#/components/responses/MailboxFull" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [messages]
      operationId: listMessages
      summary: List the entries waiting for this device
      description: |
        Returns the frames that the WebSocket would deliver, including receipts and
        events, in `seq` order, starting after this device's last ack. While `end` is false,
        ask again with `after` set to `next`. With a filter, a page may be empty before the
        end. Only an ack removes entries.
      parameters:
        - name: after
          in: query
          description: Only entries with a higher seq.
          schema: { type: string, pattern: "^[0-9]+$", format: uint64 }
        - name: limit
          in: query
          description: The most entries to examine. Filters and the page size limit may give fewer.
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
        - name: conversation
          in: query
          description: "Only messages, receipts and group events of this conversation: `bob`, `user:bob` or `group:g_...`. A plus sign need not be escaped: a space is read as a plus."
          schema:
            type: string
            pattern: "^(user:)?([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)$|^group:g_[A-Za-z0-9+_.@ -]{1,62}$"
        - name: id
          in: query
          description: Only the message with this id.
          schema: { $ref: "#/components/schemas/MessageId" }
        - name: wait
          in: query
          description: |
            Long poll. If nothing that matches the filters is stored after `after`, the request waits
            this long, at most 60 s, for an entry. On timeout it returns an empty page. A device may
            have at most 4 requests waiting.
          schema: { type: string, pattern: "^(0|([0-9]+(\\.[0-9]+)?(ms|s|m|h))+)$", format: duration-up-to-60s }
          example: 30s
        - name: ephemeral
          in: query
          description: |
            Also return `typing` and `signal` frames, after the entries and at most once; they end a wait.
            Between two such requests the server keeps the last 64, for 10 s.
          schema: { type: boolean, default: false }
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [messages, next, end]
                properties:
                  messages: { type: array, items: { $ref: "#/components/schemas/Frame" } }
                  next: { $ref: "#/components/schemas/Number64", description: The `after` of the next page. }
                  end: { type: boolean, description: Nothing more is stored. }
                  skipped: { $ref: "#/components/schemas/Number64", description: "Entries that were dropped for this device at the mailbox's quota; absent if none. It repeats until an ack or `after` reaches `next`." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/events:
    get:
      tags: [messages]
      operationId: listen
      summary: The same stream as the WebSocket's, as server-sent events
      description: |
        Opens a session of this device, which its next session of either kind displaces.
        Each server frame is an event: `event` is its name, `id` its seq if it has one, and
        `data` its JSON on one line. Receiving acks nothing: use POST /v1/messages/ack. When the
        server ends a stream, the last event is `close`, with `code` and `reason`. A comment is
        sent every heartbeat. See docs/protocol.md.

        If `Accept` names `text/event-stream`, a 429 or 503 is sent as a 200 instead, with only
        `retry` and a `close` event with code 1013, so that standard clients reconnect.
      parameters:
        - name: Last-Event-ID
          in: header
          description: |
            The `id` of the last event that the client stored. The stream resumes after it or after the
            last ack, whichever is higher; the header acks nothing. `displaced`, the id of the last event
            of a displaced stream, gets 204: do not reconnect.
          schema: { type: string, pattern: "^([0-9]+|displaced)?$", format: uint64-or-displaced }
        - name: lastEventId
          in: query
          allowEmptyValue: true
          description: The same as `Last-Event-ID`, for polyfills of EventSource. If both are given, the later one counts.
          schema: { type: string, pattern: "^([0-9]+|displaced)?$", format: uint64-or-displaced }
        - { name: padding, in: query, allowEmptyValue: true, description: Ignored. Polyfills send it., schema: { type: string } }
        - name: heartbeat
          in: query
          description: The requested interval between comments; `welcome` has the one in force.
          schema: { $ref: "#/components/schemas/Duration" }
      responses:
        "200":
          description: Events, until the session ends.
          headers:
            X-Accel-Buffering:
              description: Asks proxies to pass events on at once.
              required: true
              schema: { type: string, enum: ["no"] }
          content: { text/event-stream: { schema: { type: string } } }
        "204": { description: "The stream being resumed was displaced by another session of the device." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { description: "Too many requests, or too many streams from this address.", $ref: "#/components/responses/RateLimited" }
        "503": { description: "The node is full or shutting down.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/messages/ack:
    post:
      tags: [messages]
      operationId: ack
      summary: Acknowledge all entries up to a seq
      description: Cumulative. The sender gets its receipt.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [seq]
              properties: { seq: { $ref: "#/components/schemas/Seq" } }
            example: { seq: "5" }
      responses:
        "204": { description: Acked. }
        "400": { description: "`seq` is missing, not a number, or beyond the last entry; nothing changed.", $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/messages/read:
    post:
      tags: [messages]
      operationId: markRead
      summary: Mark a conversation as read up to an order
      description: Takes the fields of the `read` frame. The sender and your other devices get a receipt. What you have read also counts as delivered.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [conversation, order]
              properties:
                conversation: { $ref: "#/components/schemas/Conversation" }
                order:
                  description: 0 reads nothing.
                  oneOf:
                    - { type: string, pattern: "^[1-9][0-9]{0,19}$", format: uint64 }
                    - { type: integer, minimum: 1, maximum: 18446744073709551615 }
                    - { type: string, pattern: "^0$", format: uint64 }
                    - { type: integer, minimum: 0, maximum: 0 }
            example: { conversation: { user: alice }, order: "1" }
      responses:
        "204": { description: "The read is on disk." }
        "400": { description: "Also if `order` is beyond the conversation's last.", $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member of that group.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/typing:
    post:
      tags: [messages]
      operationId: typing
      summary: Show that you are typing
      description: Takes the fields of the `typing` frame, at its rate. It is never stored, and a non-member's is dropped.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [conversation]
              properties:
                conversation: { $ref: "#/components/schemas/Conversation" }
                "on": { type: boolean }
                id: { $ref: "#/components/schemas/MessageId" }
                draft: { type: string, description: "The whole text so far of the message `id`, at most 32 KiB." }
                knownDevice: { $ref: "#/components/schemas/DeviceId", description: "A device that the recipient has or had. A later owner of the name gets nothing." }
            example: { conversation: { user: bob }, "on": true }
      responses:
        "204": { description: "Taken, whether or not anyone gets it." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The setting `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/signals:
    post:
      tags: [messages]
      operationId: signal
      summary: Send a signal to a user's connected devices
      description: Takes the fields of the `signalTo` frame, at its rate, with at most 8 KiB of `bytes`. It is never stored.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [to]
              properties:
                to: { $ref: "#/components/schemas/Conversation" }
                bytes: { $ref: "#/components/schemas/Bytes" }
                wake: { type: boolean, description: "An incoming call: devices that would miss it get a push notification." }
            example: { to: { user: bob }, bytes: aGk= }
      responses:
        "204": { description: "Taken, whether or not anyone gets it." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "`to` is a group; or `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/conversations:
    get:
      tags: [conversations]
      operationId: listConversations
      summary: List your direct chats and groups
      description: Newest first. A page counts as up to 4 requests for every 256 conversations that you have, and with `details` as one more for every 4 items.
      parameters:
        - name: after
          in: query
          description: The `next` of the previous page.
          allowEmptyValue: true
          schema: { type: string }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
        - { name: details, in: query, description: "Adds `name`, `picture`, `data` and `receipt` to each item.", schema: { type: boolean, default: false } }
        - { name: unread, in: query, description: Lists only the conversations with unread messages., schema: { type: boolean, default: false } }
      responses:
        "200":
          $ref: "#/components/responses/Conversations"
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/conversations/{conversation}/messages:
    parameters:
      - name: conversation
        in: path
        required: true
        description: The id of a user or a group.
        example: bob
        schema: { type: string, pattern: "^(user:)?([A-Za-fh-z0-9+_.@-][A-Za-z0-9+_.@-]{0,63}|g([A-Za-z0-9+.@-][A-Za-z0-9+_.@-]{0,62})?)$|^(group:)?g_[A-Za-z0-9+_.@-]{1,62}$" }
    get:
      tags: [conversations]
      operationId: readHistory
      summary: Read a page of a conversation's history
      description: |
        Give one of `before`, `after` and `around`, or none for the newest page. Without the setting `history`, a direct chat gets
        409. A page also ends after 256 KiB. It may be short or empty and still have a cursor.
      parameters:
        - { name: limit, in: query, description: Edits and reactions do not count., schema: { type: integer, minimum: 1, maximum: 256, default: 50 } }
        - { name: before, in: query, description: A cursor., schema: { type: string } }
        - { name: after, in: query, description: A cursor., schema: { type: string } }
        - { name: around, in: query, schema: { $ref: "#/components/schemas/MessageId" } }
      responses:
        "200": { $ref: "#/components/responses/HistoryPage" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/PermissionDenied" }
        "404": { $ref: "#/components/responses/NotFound" }
        "409": { $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [conversations]
      operationId: clearHistory
      summary: Clear your own history of a conversation
      description: |
        It refuses any other query parameter. An unknown `id` gets 204 too. A member can delete 1,024 single messages of a group;
        more get 409 until it clears the conversation.
      parameters:
        - { name: id, in: query, description: Deletes only this message. It needs history., schema: { $ref: "#/components/schemas/MessageId" } }
      responses:
        "204": { description: Cleared. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/PermissionDenied" }
        "404": { $ref: "#/components/responses/NotFound" }
        "409": { $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/conversations/{conversation}/messages/{message}:
    parameters:
      - name: conversation
        in: path
        required: true
        description: The id of a user or a group.
        example: bob
        schema: { type: string, pattern: "^(user:)?([A-Za-fh-z0-9+_.@-][A-Za-z0-9+_.@-]{0,63}|g([A-Za-z0-9+.@-][A-Za-z0-9+_.@-]{0,62})?)$|^(group:)?g_[A-Za-z0-9+_.@-]{1,62}$" }
      - { name: message, in: path, required: true, example: 01935b3e-7c1a-7000-8000-5a3f1c9d2e41, schema: { $ref: "#/components/schemas/MessageId" } }
    delete:
      tags: [conversations]
      operationId: removeMessage
      summary: Remove a message for everyone
      description: |
        For its author, or an admin of the group. It works with or without history, and may be repeated. It gets `mailbox_full`
        while too many of the author's removals wait for a recipient, or for its own devices. A group searches its log for the
        message, and every 16,384 entries after the first 16,384 count as 32 requests. Searching the history's reactions counts as
        4 for every further 2,048 messages. A channel answers 503 while it has to tell former subscribers of 256 removals.
      parameters:
        - name: editBy
          in: query
          description: Only in a group. Removes this member's encrypted edit that has the id and names no target, and no other message.
          schema: { $ref: "#/components/schemas/UserId" }
        - $ref: "#/components/parameters/RemoveMedia"
      responses:
        "204": { description: The message is removed. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/PermissionDenied" }
        "404": { $ref: "#/components/responses/NotFound" }
        "409": { $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/conversations/{conversation}/messages/{message}/former-members:
    parameters:
      - name: conversation
        in: path
        required: true
        description: The id of a group.
        example: g_01h
        schema: { type: string, pattern: "^(group:)?g_[A-Za-z0-9+_.@-]{1,62}$" }
      - { name: message, in: path, required: true, example: 01935b3e-7c1a-7000-8000-5a3f1c9d2e41, schema: { $ref: "#/components/schemas/MessageId" } }
    get:
      tags: [conversations]
      operationId: listFormerMembers
      summary: List who was a member at a message, and has left since
      description: For those who may remove the message, also after its removal. The SDKs send these users an encrypted deletion directly. A channel lists nobody.
      responses:
        "200":
          description: The users, including any who have returned, but no deleted accounts.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [users]
                properties:
                  users: { type: array, maxItems: 4096, items: { $ref: "#/components/schemas/UserId" } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/PermissionDenied" }
        "404": { $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/conversations/{conversation}/dismiss:
    parameters:
      - name: conversation
        in: path
        required: true
        description: The id of a user or a group.
        example: bob
        schema: { type: string, pattern: "^(user:)?([A-Za-fh-z0-9+_.@-][A-Za-z0-9+_.@-]{0,63}|g([A-Za-z0-9+.@-][A-Za-z0-9+_.@-]{0,62})?)$|^(group:)?g_[A-Za-z0-9+_.@-]{1,62}$" }
    post:
      tags: [conversations]
      operationId: dismiss
      summary: Take messages that are gone out of the unread count
      description: For unread messages that were deleted or have disappeared. It sends no receipt, and ignores orders that are not unread.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [orders]
              properties:
                orders: { type: array, minItems: 1, maxItems: 256, items: { $ref: "#/components/schemas/Seq" } }
            example: { orders: ["1"] }
      responses:
        "204": { description: The messages do not count. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/conversations/{conversation}/timers:
    parameters:
      - name: conversation
        in: path
        required: true
        description: The id of a user or a group.
        example: bob
        schema: { type: string, pattern: "^(user:)?([A-Za-fh-z0-9+_.@-][A-Za-z0-9+_.@-]{0,63}|g([A-Za-z0-9+.@-][A-Za-z0-9+_.@-]{0,62})?)$|^(group:)?g_[A-Za-z0-9+_.@-]{1,62}$" }
    get:
      tags: [conversations]
      operationId: listTimers
      summary: List the changes of the disappearing timer
      description: For a device or member that came after the message that set it. A direct chat lists only those set in plaintext.
      responses:
        "200":
          description: The timers that the server knows.
          content:
            application/json:
              schema:
                type: object
                required: [timers]
                properties:
                  timers: { $ref: "#/components/schemas/Timers" }
                  encryptedAt: { $ref: "#/components/schemas/Number64", description: "The time of a direct chat's first encrypted message after them. They say nothing about later times." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/PermissionDenied" }
        "404": { $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/conversations/{conversation}/mute:
    parameters:
      - name: conversation
        in: path
        required: true
        description: The id of a user or a group.
        example: bob
        schema: { type: string, pattern: "^(user:)?([A-Za-fh-z0-9+_.@-][A-Za-z0-9+_.@-]{0,63}|g([A-Za-z0-9+.@-][A-Za-z0-9+_.@-]{0,62})?)$|^(group:)?g_[A-Za-z0-9+_.@-]{1,62}$" }
    put:
      tags: [conversations]
      operationId: mute
      summary: Mute a conversation
      description: It causes no push notifications on any of your devices, and does not count in the badge.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                until: { type: string, description: "A time in the future, in RFC 3339. Without it the mute has no end." }
            example: { until: "2999-01-01T00:00:00Z" }
      responses:
        "204": { description: "The conversation is muted." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member of the group.", $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "The limit of 4096 mutes is reached.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [conversations]
      operationId: unmute
      summary: End a mute
      responses:
        "204": { description: "The conversation is not muted." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/push/vapid:
    get:
      tags: [push]
      operationId: getVapidKey
      summary: Get the key for Web Push subscriptions
      responses:
        "200":
          description: The cluster's VAPID key. It never changes.
          content:
            application/json:
              schema:
                type: object
                required: [publicKey]
                properties:
                  publicKey: { type: string, pattern: "^[A-Za-z0-9_-]{87}$", description: The `applicationServerKey`. }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/push:
    put:
      tags: [push]
      operationId: setPushTarget
      summary: Set this device's push target
      description: It replaces the device's former target. Your other devices lose the same token, and so do other accounts unless it is `shared`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              description: Exactly one of `webPush`, `apns` and `fcm`, and the options.
              anyOf:
                - required: [webPush]
                - required: [apns]
                - required: [fcm]
              properties:
                shared: { type: boolean, description: Other accounts keep this token. }
                badges: { type: boolean, description: "The app also takes notifications of type `badge`, and shows no message for them." }
                webPush:
                  type: object
                  description: A browser's `PushSubscription` as JSON, or a UnifiedPush endpoint with its keys.
                  additionalProperties: false
                  required: [endpoint, keys]
                  properties:
                    endpoint:
                      type: string
                      format: max-2048-bytes
                      description: An https URL with a public host, or an http or https URL in `push-allow-networks`.
                    expirationTime: { type: integer, minimum: 0, description: Ignored. It may be null. }
                    keys:
                      type: object
                      additionalProperties: false
                      required: [p256dh, auth]
                      properties:
                        p256dh: { type: string, description: An uncompressed P-256 public key in base64url or base64. }
                        auth: { type: string, description: 16 bytes in base64url or base64. }
                apns:
                  type: object
                  additionalProperties: false
                  required: [token]
                  properties:
                    token: { type: string, pattern: "^([0-9A-Fa-f]{2}){1,100}$" }
                    sandbox: { type: boolean, description: For a development build of the app. }
                fcm:
                  type: object
                  additionalProperties: false
                  required: [token]
                  properties:
                    token: { type: string, pattern: "^[!-~]+$", maxLength: 4096 }
      responses:
        "204": { description: The target is set. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "409": { description: "The operator has not set up that service.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [push]
      operationId: deletePushTarget
      summary: Stop push notifications to this device
      responses:
        "204": { description: The device has no target. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/contacts:
    get:
      tags: [contacts]
      operationId: listContacts
      summary: List your contacts
      description: In order of id, without deleted accounts.
      parameters:
        - name: after
          in: query
          description: Only users with a higher id.
          allowEmptyValue: true
          schema: { type: string, pattern: "^([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)?$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
      responses:
        "200":
          description: A page. It may be short or empty before the end.
          content:
            application/json:
              schema:
                type: object
                required: [contacts, next, end]
                properties:
                  contacts: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                  next: { type: string, description: The `after` of the next page. }
                  end: { type: boolean }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/contacts/{user}:
    parameters:
      - { name: user, in: path, required: true, schema: { $ref: "#/components/schemas/UserId" } }
    put:
      tags: [contacts]
      operationId: addContact
      summary: Add a contact
      description: The id need not be registered yet, and must not be your own.
      responses:
        "204": { description: "The user is a contact." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "409": { description: "The limit of 4096 contacts is reached.", $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [contacts]
      operationId: removeContact
      summary: Remove a contact
      responses:
        "204": { description: "The user is not a contact." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/contacts/lookup:
    post:
      tags: [contacts]
      operationId: lookupUsers
      summary: Find out which ids are registered
      description: A user may look up 1000 different ids on one day (UTC). A call that does not fit gets 429, and counts none of its ids.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                users: { type: array, maxItems: 1000, items: { type: string } }
                anyCase: { type: boolean, description: "For an id without an account, answer with the accounts that differ from it only in case." }
            example: { users: ["+4915112345678", bob] }
      responses:
        "200":
          description: The registered ids, in the order of the request, without repeats.
          content:
            application/json:
              schema:
                type: object
                required: [users]
                properties:
                  users: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                  invalid: { type: array, items: { type: string }, description: "The entries that cannot be user ids, if any. They are not counted." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The setting `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/statuses:
    post:
      tags: [contacts]
      operationId: postStatus
      summary: Post a status
      description: The post is shown to your contacts for 24 hours. `payload` has 1 byte to 64 KiB. `only` and `except` exclude each other. A before-send hook may refuse it with 403 and the reason `refused`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [payload]
              properties:
                kind: { $ref: "#/components/schemas/Kind" }
                payload: { $ref: "#/components/schemas/Bytes" }
                only: { type: array, minItems: 1, maxItems: 1024, items: { $ref: "#/components/schemas/UserId" } }
                except: { type: array, maxItems: 1024, items: { $ref: "#/components/schemas/UserId" } }
            example: { kind: TEXT, payload: aGk=, except: [boss] }
      responses:
        "201":
          description: The post is stored.
          content:
            application/json:
              schema:
                type: object
                required: [id, expiresAt]
                properties:
                  id: { $ref: "#/components/schemas/StatusId" }
                  expiresAt: { type: string, format: date-time }
                  payload: { description: "What was stored, if the before-send hook rewrote it.", $ref: "#/components/schemas/Bytes" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The setting `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "The limit of 32 posts is reached.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [contacts]
      operationId: listStatuses
      summary: List your status posts, and those of your contacts that you may see
      description: |
        In order of author, and then of time. A page covers up to 1,024 contacts and 512 KiB of payloads. Every 4 contacts count
        as one request.
      parameters:
        - name: after
          in: query
          description: The `next` of the previous page, or the id of a post.
          allowEmptyValue: true
          schema: { type: string, pattern: "^(s_[A-Za-z0-9_-]{12,96})?$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
      responses:
        "200":
          description: A page. It may be short or empty before the end.
          content:
            application/json:
              schema:
                type: object
                required: [statuses, next, end]
                properties:
                  statuses: { type: array, items: { $ref: "#/components/schemas/StatusPost" } }
                  next: { type: string, description: The `after` of the next page. }
                  end: { type: boolean }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/statuses/{id}:
    parameters:
      - { name: id, in: path, required: true, schema: { $ref: "#/components/schemas/StatusId" } }
    delete:
      tags: [contacts]
      operationId: deleteStatus
      summary: Delete one of your status posts
      responses:
        "204": { description: "The post and its views are deleted." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The post is another user's.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such post, or none that you may see.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/statuses/{id}/views:
    parameters:
      - { name: id, in: path, required: true, schema: { $ref: "#/components/schemas/StatusId" } }
    post:
      tags: [contacts]
      operationId: viewStatus
      summary: Tell the author that you have viewed a status post
      responses:
        "204": { description: "The view is recorded, unless your `privacy.readReceipts` is `NOBODY`, or the post is your own or has 1024 viewers." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such post, or none that you may see.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [contacts]
      operationId: listStatusViews
      summary: List who has viewed one of your status posts
      description: In order of id, without deleted accounts.
      parameters:
        - name: after
          in: query
          description: Only users with a higher id.
          allowEmptyValue: true
          schema: { type: string, pattern: "^([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)?$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
      responses:
        "200":
          description: A page. It may be short or empty before the end.
          content:
            application/json:
              schema:
                type: object
                required: [users, next, end]
                properties:
                  users: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                  next: { type: string, description: The `after` of the next page. }
                  end: { type: boolean }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The post is another user's.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such post, or none that you may see.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/prekeys:
    put:
      tags: [keys]
      operationId: putPrekeys
      summary: Publish this device's identity, and add prekeys
      description: The first upload needs `suite` and `identity`, which cannot be replaced. Keys that were handed out are skipped, so the call is safe to repeat.
        `identity` and `certificate` have at most 2 KiB each.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                suite: { type: string, format: max-64-bytes }
                identity: { $ref: "#/components/schemas/Bytes" }
                registrationId: { type: integer, format: int64, minimum: 0, maximum: 4294967295 }
                certificate: { $ref: "#/components/schemas/Bytes" }
                prekeys: { type: array, maxItems: 256, items: { $ref: "#/components/schemas/Prekey" } }
            example: { suite: example.v1, identity: aGk=, prekeys: [{ kind: curve25519, id: "1", key: b25l }] }
      responses:
        "200":
          description: The keys are stored.
          content: { application/json: { schema: { $ref: "#/components/schemas/PrekeyCounts" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The setting `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "Reason `identity_changed` or `too_many_prekeys`.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [keys]
      operationId: countPrekeys
      summary: Count this device's one-time keys
      responses:
        "200":
          description: The counts.
          content: { application/json: { schema: { $ref: "#/components/schemas/PrekeyCounts" } } }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/prekeys/claim:
    post:
      tags: [keys]
      operationId: claimPrekeys
      summary: Take prekeys of the devices of several users
      description: "`users` and `devices` together name at most 100 users. Unknown users and devices are left out. A call that fails may still use up keys."
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                users: { type: array, maxItems: 100, items: { $ref: "#/components/schemas/UserId" } }
                devices:
                  type: array
                  maxItems: 100
                  items:
                    type: object
                    additionalProperties: false
                    required: [user, device]
                    properties:
                      user: { $ref: "#/components/schemas/UserId" }
                      device: { $ref: "#/components/schemas/DeviceId" }
            example: { users: [bob], devices: [{ user: alice, device: 2 }] }
      responses:
        "200":
          description: The devices that have keys, each with one prekey of each kind.
          content: { application/json: { schema: { $ref: "#/components/schemas/DeviceKeyList" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The setting `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/identities:
    post:
      tags: [keys]
      operationId: lookupIdentities
      summary: List the devices and identities of several users
      description: Strangers count towards the daily limit of lookups (`too_many_lookups`). See docs/reference/prekeys.md.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                users: { type: array, maxItems: 100, items: { $ref: "#/components/schemas/UserId" } }
            example: { users: [alice, bob] }
      responses:
        "200":
          description: Their linked devices. One without keys has only `user` and `device`.
          content: { application/json: { schema: { $ref: "#/components/schemas/DeviceKeyList" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The setting `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/users/{id}/identities:
    parameters:
      - { $ref: "#/components/parameters/UserPath" }
    get:
      tags: [keys]
      operationId: listIdentities
      summary: List the identities of a user's devices
      responses:
        "200":
          description: The devices that have keys.
          content: { application/json: { schema: { $ref: "#/components/schemas/DeviceKeyList" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The setting `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "404": { $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/users/{id}/prekeys/claim:
    parameters:
      - { $ref: "#/components/parameters/UserPath" }
    post:
      tags: [keys]
      operationId: claimUserPrekeys
      summary: Take prekeys of a user's devices
      description: A call that fails may still use up keys.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                devices: { type: array, maxItems: 100, items: { $ref: "#/components/schemas/DeviceId" }, description: "If it is absent or empty, all devices." }
            example: { devices: [1] }
      responses:
        "200":
          description: The devices that have keys, each with one prekey of each kind.
          content: { application/json: { schema: { $ref: "#/components/schemas/DeviceKeyList" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The setting `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "404": { $ref: "#/components/responses/NotFound" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups:
    post:
      tags: [groups]
      operationId: createGroup
      summary: Create a group
      description: |
        You become the owner. Your own id and repeated ids in `members` are ignored. Users who
        cannot be added are listed in `notAdded`, and the group is created without them.
      parameters:
        - name: Idempotency-Key
          in: header
          required: false
          description: |
            Any text but the empty one, optionally in double quotes. A later call of your account with the same key
            changes nothing and returns the same group as it is then, whatever its body says.
          schema: { type: string, minLength: 1, maxLength: 256, format: max-256-bytes }
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: { $ref: "#/components/schemas/Name" }
                description: { $ref: "#/components/schemas/GroupDescription" }
                icon: { $ref: "#/components/schemas/GroupIcon" }
                whoMaySend: { $ref: "#/components/schemas/Who" }
                whoMayAdd: { $ref: "#/components/schemas/Who" }
                pastVisible: { $ref: "#/components/schemas/PastVisible" }
                data: { $ref: "#/components/schemas/Data" }
                encrypted: { $ref: "#/components/schemas/Encrypted" }
                members: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                type: { type: string, enum: [GROUP, CHANNEL], default: GROUP, description: "A channel's `whoMaySend` must be `ADMINS`, which is also its default for `whoMayAdd`." }
            example: { name: Climbing, members: [bob, carol] }
      responses:
        "201":
          description: The group.
          content:
            application/json:
              schema:
                allOf:
                  - { $ref: "#/components/schemas/Group" }
                  - { required: [notAdded] }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The key names a group that you have left; or `users-cannot` forbids it.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "The key names a group that was deleted.", $ref: "#/components/responses/NotFound" }
        "409": { description: "Reason `too_many_members`, or `too_many_groups` for yourself.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [groups]
      operationId: listGroups
      summary: List your groups
      description: In order of id. While `end` is false, ask again with `after` set to `next`. A page may be short or empty before the end.
      parameters:
        - name: after
          in: query
          description: Only groups with a higher id.
          allowEmptyValue: true
          schema: { type: string, pattern: "^(g_[A-Za-z0-9+_.@ -]{1,62})?$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [groups, next, end]
                properties:
                  groups: { type: array, items: { $ref: "#/components/schemas/Group" } }
                  quarantined: { type: array, items: { $ref: "#/components/schemas/GroupId" }, description: "Groups of this page that are out of service, and therefore not in `groups`. Absent if there are none." }
                  next: { type: string, description: The `after` of the next page. }
                  end: { type: boolean, description: This is the last page. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups/{group}:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [groups]
      operationId: getGroup
      summary: Read a group
      responses:
        "200":
          description: The group.
          content: { application/json: { schema: { $ref: "#/components/schemas/Group" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    patch:
      tags: [groups]
      operationId: updateGroup
      summary: Change a group's settings
      description: For admins; any member may set `encrypted` alone. What is left out stays; an empty text clears a field.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: { $ref: "#/components/schemas/Name" }
                description: { $ref: "#/components/schemas/GroupDescription" }
                icon: { $ref: "#/components/schemas/GroupIcon" }
                whoMaySend: { $ref: "#/components/schemas/Who" }
                whoMayAdd: { $ref: "#/components/schemas/Who" }
                pastVisible: { $ref: "#/components/schemas/PastVisible" }
                data: { $ref: "#/components/schemas/Data" }
                encrypted: { $ref: "#/components/schemas/Encrypted" }
            example: { name: Bouldering, whoMayAdd: ADMINS }
      responses:
        "200":
          description: The group after the change.
          content: { application/json: { schema: { $ref: "#/components/schemas/Group" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not an admin.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { description: "A channel's `whoMaySend` must stay `ADMINS`, or `encrypted` cannot take that value.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [groups]
      operationId: deleteGroup
      summary: Delete a group
      description: For the owner. Members still get the entries up to the `deleted` event.
      responses:
        "204": { description: "Deleted." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not the owner.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups/{group}/members:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [groups]
      operationId: listMembers
      summary: List the members of a group; in a channel, for admins only
      description: In byte order of user id.
      parameters:
        - name: after
          in: query
          description: Only users with a higher id. A space is read as a plus sign.
          allowEmptyValue: true
          schema: { type: string, pattern: "^([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)?$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 1024, default: 1024 }
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [members, next, end]
                properties:
                  members: { type: array, items: { $ref: "#/components/schemas/Member" } }
                  next: { type: string, description: The `after` of the next page. }
                  end: { type: boolean, description: This is the last page. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [groups]
      operationId: addMembers
      summary: Add several members
      description: Each user is added as by `PUT .../members/{user}`, but a group gets one event for all. After 429 or 503 some may be members; repeat the call.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                users: { type: array, maxItems: 256, items: { $ref: "#/components/schemas/UserId" } }
            example: { users: [bob] }
      responses:
        "200":
          description: The users are members, except those in `notAdded`.
          content:
            application/json:
              schema:
                type: object
                required: [notAdded]
                properties:
                  notAdded: { type: array, items: { $ref: "#/components/schemas/NotAdded" } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member, or only admins may add members.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups/{group}/members/{user}:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
      - name: user
        in: path
        required: true
        description: A user id, optionally with the prefix `user:`.
        schema: { $ref: "#/components/schemas/UserId" }
    put:
      tags: [groups]
      operationId: setMember
      summary: Add a member, or change a role
      description: |
        Without `role`, a new member becomes a `MEMBER` and an existing one is unchanged.
        `OWNER` hands the group over to a member, and makes you an admin.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                role: { $ref: "#/components/schemas/Role" }
            example: { role: ADMIN }
      responses:
        "204": { description: "The user is a member with that role." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "Your role does not allow it, or the user has blocked you. Reason `banned`: only an admin can add a banned user.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group or user.", $ref: "#/components/responses/NotFound" }
        "409": { description: "Reason `too_many_members` or `too_many_groups`. Without a reason: the group would have no owner, the new owner is not a member, or a channel has 256 admins.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [groups]
      operationId: removeMember
      summary: Remove a member, or leave
      description: Admins remove members, and the owner also admins. Anyone may leave, by naming themselves. You cannot ban yourself.
      parameters:
        - { name: ban, in: query, description: "Also bans the user, who need not be a member. With 4,096 bans, the call gets 409.", schema: { type: boolean, default: false } }
      responses:
        "204": { description: "The user is not a member." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member, or your role does not allow it.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { description: "You own a channel that has subscribers and no admin, or the group has 4,096 bans.", $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups/{group}/invites:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [groups]
      operationId: listGroupInvites
      summary: List invitations
      responses:
        "200":
          description: The unexpired invitations that you may revoke, by expiry.
          content: { application/json: { schema: { $ref: "#/components/schemas/GroupInvites" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [groups]
      operationId: createGroupInvite
      summary: Create an invitation
      description: |
        For those who may add members. Anyone who has the group's id and the code can join, until the
        code expires or is revoked, or you can no longer add members. The server stores only its hash.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                ttl:
                  type: string
                  description: How long the code is valid; above 0 and at most 90 days (`2160h`).
                  pattern: "^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$"
                  not: { pattern: "^[0.smh]+$" }
                  format: duration-up-to-2160h
                  default: 168h
            example: { ttl: 3600s }
      responses:
        "201":
          description: The invitation.
          content:
            application/json:
              schema:
                type: object
                required: [code, expiresAt]
                properties:
                  id: { type: string }
                  code: { type: string }
                  expiresAt: { type: string, format: date-time }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You may not add members.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The group has 64 valid invitations, all made by higher roles.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups/{group}/invites/{code}:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
      - name: code
        in: path
        required: true
        schema: { type: string, minLength: 1 }
    delete:
      tags: [groups]
      operationId: revokeGroupInvite
      summary: Revoke an invitation by its code or its id
      responses:
        "204": { description: "The code is not valid." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are neither its author nor an admin.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups/{group}/bans:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [groups]
      operationId: listGroupBans
      summary: List the banned users
      responses:
        "200":
          description: All bans, by user id.
          content: { application/json: { schema: { $ref: "#/components/schemas/GroupBans" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not an admin.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups/{group}/bans/{user}:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
      - { name: user, in: path, required: true, schema: { $ref: "#/components/schemas/UserId" } }
    delete:
      tags: [groups]
      operationId: liftGroupBan
      summary: Lift a ban
      responses:
        "204": { description: "The user is not banned." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not an admin.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups/{group}/preview:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    post:
      tags: [groups]
      operationId: previewGroup
      summary: See where an invitation leads, without joining
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [code]
              properties:
                code: { type: string, minLength: 1, description: Case and surrounding white space are ignored. }
            example: { code: k3v7q2xw5nfh6d4jzr2tmy7cba }
      responses:
        "200":
          description: The group.
          content: { application/json: { schema: { $ref: "#/components/schemas/GroupPreview" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "Reason `invite_required` or `banned`, as for `joinGroup`.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups/{group}/join:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    post:
      tags: [groups]
      operationId: joinGroup
      summary: Join a group by invitation
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [code]
              properties:
                code: { type: string, minLength: 1, description: Case and surrounding white space are ignored. }
            example: { code: k3v7q2xw5nfh6d4jzr2tmy7cba }
      responses:
        "204": { description: "You are a member." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "Reason `invite_required`: the code is unknown, expired or revoked. Reason `banned`: you are banned from the group.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { description: "Reason `too_many_members` or `too_many_groups`.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups/{group}/messages:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [groups]
      operationId: groupHistory
      summary: Read a group's messages and events
      description: |
        Returns the stored entries since you last joined, your own included, by `order`. They have no
        `seq`, and reading them acks nothing. While `end` is false, ask again with `after` set to `next`.
      parameters:
        - name: after
          in: query
          description: Only entries with a higher order. It may not be beyond the group's last.
          schema: { type: string, pattern: "^[0-9]+$", format: uint64 }
        - name: limit
          in: query
          description: The most entries to examine. Expiry and the page size limit may give fewer.
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [messages, next, end]
                properties:
                  messages: { type: array, items: { $ref: "#/components/schemas/HistoryFrame" } }
                  next: { $ref: "#/components/schemas/Number64", description: The `after` of the next page. }
                  end: { type: boolean, description: Nothing more is stored. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups/{group}/receipts:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [groups]
      operationId: groupReceipts
      summary: List who received and read one of your messages
      parameters:
        - name: order
          in: query
          required: true
          schema: { type: string, pattern: "^0*[1-9][0-9]*$", format: uint64 }
      responses:
        "200":
          description: Other current members who had joined before the message. Everyone in `read` is in `delivered` too.
          content:
            application/json:
              schema:
                type: object
                required: [delivered, read]
                properties:
                  delivered: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                  read: { type: array, items: { $ref: "#/components/schemas/UserId" } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group, it is a channel, or the order is not a stored message of yours.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/search:
    get:
      tags: [conversations]
      operationId: search
      summary: Search your history
      description: |
        Without the setting `history` it gets 409. 403 and 404 are for a group in `conversation`. A channel or an encrypted chat
        there gets 400. One call reads about 32,000 messages or 16 MiB, and counts as 8 to 64 requests, plus one for every 16
        conversations. More than 2,048 direct chats are searched in parts of that many, each newest first.
      parameters:
        - { name: q, in: query, required: true, description: "1 to 16 words, in at most 1,024 bytes. All must occur.", schema: { type: string } }
        - name: conversation
          in: query
          description: The id of a user or a group.
          schema: { type: string, pattern: "^(user:)?([A-Za-fh-z0-9+_.@-][A-Za-z0-9+_.@-]{0,63}|g([A-Za-z0-9+.@-][A-Za-z0-9+_.@-]{0,62})?)$|^(group:)?g_[A-Za-z0-9+_.@-]{1,62}$" }
        - { name: before, in: query, description: A cursor., schema: { type: string } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 256, default: 50 } }
      responses:
        "200":
          description: Newest first, with edits applied. A page with a cursor may be short or empty.
          content:
            application/json:
              schema:
                type: object
                required: [messages]
                properties:
                  messages: { type: array, items: { $ref: "#/components/schemas/HistoryFrame" } }
                  before: { type: string, description: "The cursor that continues the search, unless it has ended." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/PermissionDenied" }
        "404": { $ref: "#/components/responses/NotFound" }
        "409": { $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/export:
    get:
      tags: [accounts]
      operationId: exportAccount
      summary: Download all that the server holds about you
      description: |
        On each node a user may begin 10 exports, then one a minute, and run 2 at once. A node runs 16 for users and 16 for
        backends. An export fails while the storage of one of its files is down.
      responses:
        "200": { $ref: "#/components/responses/Export" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/media:
    post:
      tags: [media]
      operationId: uploadMedia
      summary: Upload a file
      description: |
        The body is the file, with its own content type, or a form. It must not be empty or compressed.
        The same bytes can have 65,536 ids at a time; one more upload gets 409.
        By default a document may have 100 MiB, and any other type 16 MiB.
        Without `name`, a form's `filename` is used, in which `%22` is read as a quote if there is no other escape.
      parameters:
        - { name: type, in: query, description: It chooses the size limit., schema: { $ref: "#/components/schemas/MediaType" } }
        - { name: name, in: query, allowEmptyValue: true, schema: { $ref: "#/components/schemas/FileName" } }
      requestBody:
        required: true
        content:
          application/octet-stream: {}
          "*/*": {}
          multipart/form-data:
            schema:
              type: object
              required: [file]
              properties:
                type: { $ref: "#/components/schemas/MediaType" }
                name: { $ref: "#/components/schemas/FileName" }
                file: { type: string, contentMediaType: application/octet-stream }
      responses:
        "201":
          description: The file is synced on a majority of its nodes.
          headers:
            Location: { $ref: "#/components/headers/Location" }
          content: { application/json: { schema: { $ref: "#/components/schemas/Media" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { description: "Too many requests or uploads, or the daily quota is used up (`media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. With reason `disk_full`, the disk is down to its reserve.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [media]
      operationId: findMedia
      summary: List your uploads
      parameters:
        - { name: sha256, in: query, schema: { $ref: "#/components/schemas/Sha256" } }
        - { name: name, in: query, allowEmptyValue: true, schema: { $ref: "#/components/schemas/FileName" } }
        - { name: after, in: query, allowEmptyValue: true, description: "`next` of the previous page.", schema: { type: string, pattern: "^(m_[a-z2-7]{48})?$" } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 100, default: 100 } }
      responses:
        "200":
          description: A page, in the order of ids.
          content:
            application/json:
              schema:
                type: object
                required: [media, next, end]
                properties:
                  media: { type: array, items: { $ref: "#/components/schemas/Media" } }
                  next: { type: string }
                  end: { type: boolean }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/media/{id}:
    parameters:
      - { $ref: "#/components/parameters/MediaPath" }
    get:
      tags: [media]
      operationId: downloadMedia
      summary: Download a file
      security: [{ token: [] }, { link: [] }]
      parameters:
        - { name: Range, in: header, description: With more than 16 ranges you get the whole file., schema: { type: string, examples: [bytes=0-1023] } }
        - { name: If-Range, in: header, schema: { type: string } }
        - { name: If-Match, in: header, schema: { type: string } }
        - { name: If-None-Match, in: header, schema: { type: string } }
      responses:
        "200":
          description: The file. A type that a browser could run is replaced by `application/octet-stream`.
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Cache-Control: { $ref: "#/components/headers/CacheControl" }
            X-Accel-Expires: { $ref: "#/components/headers/AccelExpires" }
            Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
            Content-Security-Policy: { $ref: "#/components/headers/ContentSecurityPolicy" }
            Accept-Ranges: { $ref: "#/components/headers/AcceptRanges" }
          content: { "*/*": {} }
        "206":
          description: One range, or several as `multipart/byteranges`.
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Cache-Control: { $ref: "#/components/headers/CacheControl" }
            X-Accel-Expires: { $ref: "#/components/headers/AccelExpires" }
            Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
            Content-Security-Policy: { $ref: "#/components/headers/ContentSecurityPolicy" }
            Accept-Ranges: { $ref: "#/components/headers/AcceptRanges" }
            Content-Range: { $ref: "#/components/headers/ContentRange" }
          content: { "*/*": {} }
        "304":
          description: "`If-None-Match` has the file's ETag."
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Cache-Control: { $ref: "#/components/headers/CacheControl" }
            X-Accel-Expires: { $ref: "#/components/headers/AccelExpires" }
            Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
            Content-Security-Policy: { $ref: "#/components/headers/ContentSecurityPolicy" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The link is wrong or has expired.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such media.", $ref: "#/components/responses/NotFound" }
        "412": { description: "`If-Match` does not have the ETag.", $ref: "#/components/responses/Problem" }
        "416": { $ref: "#/components/responses/RangeNotSatisfiable" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [media]
      operationId: deleteMedia
      summary: End a media id
      responses:
        "204": { description: The id is gone. The file goes with its last id. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You did not upload it.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such media.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/media/{id}/links:
    parameters:
      - { $ref: "#/components/parameters/MediaPath" }
    post:
      tags: [media]
      operationId: createMediaLink
      summary: Make a link that needs no token
      responses:
        "201":
          description: Everyone gets the same link within one clock hour.
          content:
            application/json:
              schema:
                type: object
                required: [url, expiresAt]
                properties:
                  url: { type: string }
                  expiresAt: { type: string, format: date-time }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/media/{id}/expiry:
    parameters:
      - { $ref: "#/components/parameters/MediaPath" }
    get:
      tags: [media]
      operationId: getMediaExpiry
      summary: Learn until when a file can be downloaded
      description: A picture, a vault or a stored message can keep the id for longer, and the time may then lie in the past.
      responses:
        "200":
          description: The end of the id's time to live.
          content:
            application/json:
              schema: { type: object, required: [expiresAt], properties: { expiresAt: { type: string, format: date-time } } }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/media/{id}/renew:
    parameters:
      - { $ref: "#/components/parameters/MediaPath" }
    post:
      tags: [media]
      operationId: renewMedia
      summary: Restart a media id's time to live
      description: Anyone with the id may renew it. A send renews its own files.
      responses:
        "200":
          description: The new expiry.
          content:
            application/json:
              schema: { type: object, required: [expiresAt], properties: { expiresAt: { type: string, format: date-time } } }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/vault:
    put:
      tags: [vault]
      operationId: putVault
      summary: Create or replace your vault
      description: |
        The ids in `media` do not expire while they are listed. A repeated id counts once. The call may take 2 ms longer for each
        id that it adds. It counts as 8 requests, plus one for every 512 ids and one for every 4 new ids, up to the burst. The
        body may have 2 MiB.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [header]
              properties:
                header: { $ref: "#/components/schemas/Bytes", minLength: 2, description: "Opaque; 1 byte to 64 KiB." }
                media: { type: array, maxItems: 16384, items: { $ref: "#/components/schemas/MediaId" } }
                version:
                  description: The version that this one replaces. Absent or 0 if you have no vault.
                  oneOf:
                    - { type: string, pattern: "^(0|[1-9][0-9]{0,19})$", format: uint64 }
                    - { type: integer, minimum: 0, maximum: 18446744073709551615 }
            example: { header: aGk=, media: [] }
      responses:
        "200":
          description: The vault is stored.
          content:
            application/json:
              schema:
                type: object
                required: [version, missing]
                properties:
                  version: { $ref: "#/components/schemas/VaultVersion" }
                  missing:
                    description: The newly listed ids that the server does not keep, usually because they have expired or were deleted. They stay listed.
                    type: array
                    items: { $ref: "#/components/schemas/MediaId" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "409": { description: "Reason `vault_changed`: `version` is not the current one.", $ref: "#/components/responses/Conflict" }
        "413": { description: "Reason `vault_full`: the files exceed `vault-size` together. Without a reason, the header or the body is too large.", $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [vault]
      operationId: getVault
      summary: Read your vault
      responses:
        "200":
          description: The vault, as it was written.
          content:
            application/json:
              schema:
                type: object
                required: [header, media, version]
                properties:
                  header: { $ref: "#/components/schemas/Bytes" }
                  media: { type: array, items: { $ref: "#/components/schemas/MediaId" } }
                  version: { $ref: "#/components/schemas/VaultVersion" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "You have no vault.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [vault]
      operationId: deleteVault
      summary: Delete your vault
      description: Its media then has its normal lifetime.
      responses:
        "204": { description: You have no vault now. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/uploads:
    options:
      tags: [uploads]
      operationId: describeUploads
      summary: Ask which parts of tus the server has
      security: []
      responses:
        "204":
          description: The version, the extensions, and the largest file of any type.
          headers:
            Tus-Version: { $ref: "#/components/headers/TusVersion" }
            Tus-Extension: { required: true, schema: { type: string, examples: ["creation,creation-with-upload,termination,expiration"] } }
            Tus-Max-Size: { required: true, schema: { type: integer } }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [uploads]
      operationId: createUpload
      summary: Begin a resumable upload
      parameters:
        - { $ref: "#/components/parameters/TusResumable" }
        - { name: Upload-Length, in: header, required: true, description: The file's size., schema: { type: string, pattern: "^0*[1-9][0-9]{0,17}$" } }
        - name: Upload-Metadata
          in: header
          description: |
            Keys, each with a space and its value in base64, separated by commas. The server reads
            `type`, `name` (or `filename`) and `filetype`, the content type.
          schema: { type: string, maxLength: 4096, format: max-4096-bytes, examples: ["type aW1hZ2U=,name Y2F0LmpwZw=="] }
      requestBody:
        description: The first bytes, or all.
        content: { application/offset+octet-stream: {} }
      responses:
        "201":
          description: The upload exists.
          headers:
            Location: { $ref: "#/components/headers/Location" }
            Upload-Offset: { $ref: "#/components/headers/UploadOffset" }
            Upload-Expires: { $ref: "#/components/headers/UploadExpires" }
            Rookery-Media-Id: { $ref: "#/components/headers/RookeryMediaId" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "415": { $ref: "#/components/responses/UnsupportedMediaType" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { description: "Too many requests or uploads, or the daily quota is used up (`media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. With reason `disk_full`, the disk is down to its reserve.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/uploads/{upload}:
    parameters:
      - { name: upload, in: path, required: true, description: From `Location`., schema: { type: string, pattern: "^u_[a-z2-7]{24}_[0-9a-f-]{36}$" } }
      - { $ref: "#/components/parameters/TusResumable" }
    head:
      tags: [uploads]
      operationId: getUpload
      summary: Ask where to resume
      description: It displaces an open PATCH. If all bytes are there but storing them failed, it tries again.
      responses:
        "200":
          description: The upload's state.
          headers:
            Upload-Offset: { $ref: "#/components/headers/UploadOffset" }
            Upload-Expires: { $ref: "#/components/headers/UploadExpires" }
            Rookery-Media-Id: { $ref: "#/components/headers/RookeryMediaId" }
            Upload-Length: { required: true, schema: { type: integer } }
            Upload-Metadata: { description: As it was sent., schema: { type: string } }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "You have no such upload; start again.", $ref: "#/components/responses/NotFound" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { description: "Too many requests or uploads, or the daily quota is used up (`media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. With reason `disk_full`, the disk is down to its reserve.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    patch:
      tags: [uploads]
      operationId: appendToUpload
      summary: Send the next bytes
      description: It displaces an open PATCH. If it is cut short, what has arrived is kept.
      parameters:
        - { name: Upload-Offset, in: header, required: true, schema: { type: string, pattern: "^[0-9]{1,18}$" } }
      requestBody:
        content: { application/offset+octet-stream: {} }
      responses:
        "204":
          description: The bytes are synced.
          headers:
            Upload-Offset: { $ref: "#/components/headers/UploadOffset" }
            Upload-Expires: { $ref: "#/components/headers/UploadExpires" }
            Rookery-Media-Id: { $ref: "#/components/headers/RookeryMediaId" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "You have no such upload; start again.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The offset is wrong, or a later request has taken over; ask with HEAD.", $ref: "#/components/responses/Conflict" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "413": { description: "The body goes beyond `Upload-Length`.", $ref: "#/components/responses/PayloadTooLarge" }
        "415": { $ref: "#/components/responses/UnsupportedMediaType" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { description: "Too many requests or uploads, or the daily quota is used up (`media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. With reason `disk_full`, the disk is down to its reserve.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [uploads]
      operationId: deleteUpload
      summary: Delete an upload
      responses:
        "204": { description: The upload is gone. Its media id stays valid if it has one. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "You have no such upload; start again.", $ref: "#/components/responses/NotFound" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users:
    get:
      tags: [server]
      operationId: serverListUsers
      summary: List the users
      security: [{ apiKey: [] }]
      parameters:
        - { name: after, in: query, allowEmptyValue: true, schema: { type: string, pattern: "^([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)?$" } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 1000, default: 100 } }
      responses:
        "200":
          description: A page, in the order of the shards.
          content:
            application/json:
              schema:
                type: object
                required: [users, next, end]
                properties:
                  users: { type: array, items: { $ref: "#/components/schemas/Account" } }
                  next: { type: string }
                  end: { type: boolean }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users/{id}:
    parameters:
      - { name: id, in: path, required: true, description: "A user id. Write the ids `.` and `..` as `user:.` and `user:..`.", schema: { $ref: "#/components/schemas/UserId" } }
    put:
      tags: [server]
      operationId: serverPutUser
      summary: Create or change a user
      description: |
        Works in every registration mode, and links no device. Omitted fields are unchanged.
        With an external identity provider, `password` gets 403.
      security: [{ apiKey: [] }]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: { $ref: "#/components/schemas/Name" }
                password: { $ref: "#/components/schemas/NewPassword" }
                picture: { type: string, maxLength: 256, format: max-256-bytes, description: An opaque id. }
                about: { type: string, maxLength: 512, format: max-512-bytes }
                bot: { type: boolean }
                data: { $ref: "#/components/schemas/Data" }
            example: { name: Alice }
      responses:
        "200":
          description: The user existed.
          content: { application/json: { schema: { type: object, required: [user], properties: { user: { $ref: "#/components/schemas/UserId" } } } } }
        "201":
          description: The user was created.
          content: { application/json: { schema: { type: object, required: [user], properties: { user: { $ref: "#/components/schemas/UserId" } } } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "409": { description: "`already_exists`: an id that differs only in case is in use.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [server]
      operationId: serverGetUser
      summary: Read a user and its devices
      security: [{ apiKey: [] }]
      responses:
        "200":
          description: The user.
          content: { application/json: { schema: { $ref: "#/components/schemas/AccountDetails" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [server]
      operationId: serverDeleteUser
      summary: Delete a user and its waiting messages
      security: [{ apiKey: [] }]
      parameters:
        - { name: media, in: query, description: "First bans the user and deletes all its uploads. After 503, repeat the call.", schema: { type: boolean, default: false } }
        - { name: purge, in: query, description: "Also starts a purge of the user's messages and uploads, without a ban. The account may be deleted already. After 503, repeat the call.", schema: { type: boolean, default: false } }
      responses:
        "204": { description: "Deleted." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users/{id}/ban:
    parameters:
      - { name: id, in: path, required: true, description: "A user id. Write the ids `.` and `..` as `user:.` and `user:..`.", schema: { $ref: "#/components/schemas/UserId" } }
    put:
      tags: [server]
      operationId: serverBan
      summary: End a user's sessions and refuse its tokens
      description: It replaces an earlier ban, with its end.
      security: [{ apiKey: [] }]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                until: { type: string, description: "When the ban ends by itself: a time in the future, in RFC 3339. Without it the ban has no end." }
            example: { until: "2999-01-01T00:00:00Z" }
      responses:
        "204": { description: "The sessions have ended." }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [server]
      operationId: serverUnban
      summary: Lift a ban
      security: [{ apiKey: [] }]
      responses:
        "204": { description: "The user is not banned." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users/{id}/purge:
    parameters:
      - { name: id, in: path, required: true, description: "A user id. Write the ids `.` and `..` as `user:.` and `user:..`.", schema: { $ref: "#/components/schemas/UserId" } }
    post:
      tags: [server]
      operationId: serverPurge
      summary: Ban a user, and remove its messages, reactions, status posts and files from the server
      description: Devices keep the encrypted messages that they have received. The account may be deleted already. Repeating the call is safe.
      security: [{ apiKey: [] }]
      responses:
        "202":
          description: The user is banned, and the purge will finish by itself.
          content: { application/json: { schema: { $ref: "#/components/schemas/Purge" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [server]
      operationId: serverGetPurge
      summary: Read the progress of a user's purge
      security: [{ apiKey: [] }]
      responses:
        "200":
          description: The latest purge.
          content: { application/json: { schema: { $ref: "#/components/schemas/Purge" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such user, or it has not been purged.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users/{id}/contacts/{user}:
    parameters:
      - { name: id, in: path, required: true, description: "A user id. Write the ids `.` and `..` as `user:.` and `user:..`.", schema: { $ref: "#/components/schemas/UserId" } }
      - { name: user, in: path, required: true, schema: { $ref: "#/components/schemas/UserId" } }
    put:
      tags: [server]
      operationId: serverAddContact
      summary: Add a contact, to whom the user may write under the rule start-chats
      security: [{ apiKey: [] }]
      responses:
        "204": { description: "`user` is a contact. It need not be registered yet." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The limit of 4096 contacts is reached.", $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [server]
      operationId: serverRemoveContact
      summary: Remove a user's contact
      security: [{ apiKey: [] }]
      responses:
        "204": { description: "`user` is not a contact." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users/{id}/conversations:
    parameters:
      - { name: id, in: path, required: true, schema: { $ref: "#/components/schemas/UserId" } }
    get:
      tags: [server]
      operationId: serverListConversations
      summary: List a user's direct chats and groups
      security: [{ apiKey: [] }]
      parameters:
        - name: after
          in: query
          description: The `next` of the previous page.
          allowEmptyValue: true
          schema: { type: string }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
        - { name: details, in: query, description: "Adds `name`, `picture`, `data` and `receipt` to each item.", schema: { type: boolean, default: false } }
        - { name: unread, in: query, description: Lists only the conversations with unread messages., schema: { type: boolean, default: false } }
      responses:
        "200": { $ref: "#/components/responses/Conversations" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users/{id}/conversations/{conversation}/messages:
    parameters:
      - { name: id, in: path, required: true, schema: { $ref: "#/components/schemas/UserId" } }
      - name: conversation
        in: path
        required: true
        description: The id of a user or a group.
        example: bob
        schema: { type: string, pattern: "^(user:)?([A-Za-fh-z0-9+_.@-][A-Za-z0-9+_.@-]{0,63}|g([A-Za-z0-9+.@-][A-Za-z0-9+_.@-]{0,62})?)$|^(group:)?g_[A-Za-z0-9+_.@-]{1,62}$" }
    get:
      tags: [server]
      operationId: serverReadHistory
      summary: Read a page of history as a user sees it
      security: [{ apiKey: [] }]
      parameters:
        - { name: limit, in: query, description: Edits and reactions do not count., schema: { type: integer, minimum: 1, maximum: 256, default: 50 } }
        - { name: before, in: query, description: A cursor., schema: { type: string } }
        - { name: after, in: query, description: A cursor., schema: { type: string } }
        - { name: around, in: query, schema: { $ref: "#/components/schemas/MessageId" } }
      responses:
        "200": { $ref: "#/components/responses/HistoryPage" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/PermissionDenied" }
        "404": { $ref: "#/components/responses/NotFound" }
        "409": { $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users/{id}/conversations/{conversation}/messages/{message}:
    parameters:
      - { name: id, in: path, required: true, schema: { $ref: "#/components/schemas/UserId" } }
      - name: conversation
        in: path
        required: true
        description: The id of a user or a group.
        example: bob
        schema: { type: string, pattern: "^(user:)?([A-Za-fh-z0-9+_.@-][A-Za-z0-9+_.@-]{0,63}|g([A-Za-z0-9+.@-][A-Za-z0-9+_.@-]{0,62})?)$|^(group:)?g_[A-Za-z0-9+_.@-]{1,62}$" }
      - { name: message, in: path, required: true, example: 01935b3e-7c1a-7000-8000-5a3f1c9d2e41, schema: { $ref: "#/components/schemas/MessageId" } }
    delete:
      tags: [server]
      operationId: serverRemoveMessage
      summary: Remove a message for everyone
      description: Any message of the chat or group, whoever wrote it. The user need not be a member, and the group may have been deleted within `time-to-live`.
      security: [{ apiKey: [] }]
      parameters:
        - name: author
          in: query
          description: The message's author. Another user's message is not removed. If a deleted group no longer knows the id of a plaintext message, its former members get a `delete` in this name.
          schema: { $ref: "#/components/schemas/UserId" }
        - name: olderChanges
          in: query
          description: Also removes all encrypted edits, reactions, deletions and timers that the author has sent here from an older SDK since the message. The server cannot tell which of them edit it.
          schema: { type: boolean, default: false }
        - $ref: "#/components/parameters/RemoveMedia"
      responses:
        "204": { description: The message is removed. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { $ref: "#/components/responses/NotFound" }
        "409": { $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users/{id}/devices:
    parameters:
      - { name: id, in: path, required: true, description: "A user id. Write the ids `.` and `..` as `user:.` and `user:..`.", schema: { $ref: "#/components/schemas/UserId" } }
    post:
      tags: [server]
      operationId: serverLinkDevice
      summary: Link a device without a password
      description: |
        The fields are those of `login`.
      security: [{ apiKey: [] }]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                deviceName: { type: string, maxLength: 64, format: max-64-bytes }
                replaceOldest: { type: boolean }
            example: { deviceName: phone }
      responses:
        "201":
          description: The device, its first token and its refresh token.
          content: { application/json: { schema: { $ref: "#/components/schemas/Token" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "Reason `banned`.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "409": { description: "Reason `too_many_devices`: unlink one of `devices`, or set `replaceOldest`.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users/{id}/devices/{device}:
    parameters:
      - { name: id, in: path, required: true, description: "A user id. Write the ids `.` and `..` as `user:.` and `user:..`.", schema: { $ref: "#/components/schemas/UserId" } }
      - { name: device, in: path, required: true, schema: { $ref: "#/components/schemas/DeviceId" } }
    delete:
      tags: [server]
      operationId: serverUnlinkDevice
      summary: Unlink a device
      security: [{ apiKey: [] }]
      responses:
        "204": { description: "Its tokens and sessions have ended." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such user or device.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users/{id}/devices/{device}/tokens:
    parameters:
      - { name: id, in: path, required: true, description: "A user id. Write the ids `.` and `..` as `user:.` and `user:..`.", schema: { $ref: "#/components/schemas/UserId" } }
      - { name: device, in: path, required: true, schema: { $ref: "#/components/schemas/DeviceId" } }
    post:
      tags: [server]
      operationId: serverCreateToken
      summary: Get a new token for a device
      security: [{ apiKey: [] }]
      responses:
        "201":
          description: The token.
          content: { application/json: { schema: { $ref: "#/components/schemas/Token" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "Reason `banned`.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such user or device.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users/{id}/export:
    parameters:
      - { name: id, in: path, required: true, description: "A user id. Write the ids `.` and `..` as `user:.` and `user:..`.", schema: { $ref: "#/components/schemas/UserId" } }
    get:
      tags: [server]
      operationId: serverExportUser
      summary: Download all that the server holds about a user
      security: [{ apiKey: [] }]
      responses:
        "200": { $ref: "#/components/responses/Export" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/media:
    post:
      tags: [server]
      operationId: serverUploadMedia
      summary: Upload a file
      security: [{ apiKey: [] }]
      description: |
        The body is the file, with its own content type, or a form. It must not be empty or compressed.
        By default a document may have 100 MiB, and any other type 16 MiB.
      parameters:
        - { $ref: "#/components/parameters/Uploader" }
        - { name: type, in: query, description: It chooses the size limit., schema: { $ref: "#/components/schemas/MediaType" } }
        - { name: name, in: query, allowEmptyValue: true, schema: { $ref: "#/components/schemas/FileName" } }
      requestBody:
        required: true
        content:
          application/octet-stream: {}
          "*/*": {}
          multipart/form-data:
            schema:
              type: object
              required: [file]
              properties:
                type: { $ref: "#/components/schemas/MediaType" }
                name: { $ref: "#/components/schemas/FileName" }
                file: { type: string, contentMediaType: application/octet-stream }
      responses:
        "201":
          description: The file is synced on a majority of its nodes.
          headers:
            Location: { $ref: "#/components/headers/Location" }
          content: { application/json: { schema: { $ref: "#/components/schemas/Media" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The user is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { description: "Too many requests or uploads, or the daily quota is used up (`media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. With reason `disk_full`, the disk is down to its reserve.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [server]
      operationId: serverFindMedia
      summary: List a user's uploads
      security: [{ apiKey: [] }]
      parameters:
        - { $ref: "#/components/parameters/Uploader" }
        - { name: sha256, in: query, schema: { $ref: "#/components/schemas/Sha256" } }
        - { name: name, in: query, allowEmptyValue: true, schema: { $ref: "#/components/schemas/FileName" } }
        - { name: after, in: query, allowEmptyValue: true, description: "`next` of the previous page.", schema: { type: string, pattern: "^(m_[a-z2-7]{48})?$" } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 100, default: 100 } }
      responses:
        "200":
          description: A page, in the order of ids.
          content:
            application/json:
              schema:
                type: object
                required: [media, next, end]
                properties:
                  media: { type: array, items: { $ref: "#/components/schemas/Media" } }
                  next: { type: string }
                  end: { type: boolean }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The user is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/media/{id}:
    parameters:
      - { $ref: "#/components/parameters/MediaPath" }
    get:
      tags: [server]
      operationId: serverDownloadMedia
      summary: Download a file
      security: [{ apiKey: [] }]
      parameters:
        - { name: Range, in: header, description: With more than 16 ranges you get the whole file., schema: { type: string, examples: [bytes=0-1023] } }
        - { name: If-Range, in: header, schema: { type: string } }
        - { name: If-Match, in: header, schema: { type: string } }
        - { name: If-None-Match, in: header, schema: { type: string } }
      responses:
        "200":
          description: The file. A type that a browser could run is replaced by `application/octet-stream`.
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Cache-Control: { $ref: "#/components/headers/CacheControl" }
            Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
            Content-Security-Policy: { $ref: "#/components/headers/ContentSecurityPolicy" }
            Accept-Ranges: { $ref: "#/components/headers/AcceptRanges" }
          content: { "*/*": {} }
        "206":
          description: One range, or several as `multipart/byteranges`.
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Cache-Control: { $ref: "#/components/headers/CacheControl" }
            Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
            Content-Security-Policy: { $ref: "#/components/headers/ContentSecurityPolicy" }
            Accept-Ranges: { $ref: "#/components/headers/AcceptRanges" }
            Content-Range: { $ref: "#/components/headers/ContentRange" }
          content: { "*/*": {} }
        "304":
          description: "`If-None-Match` has the file's ETag."
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Cache-Control: { $ref: "#/components/headers/CacheControl" }
            Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
            Content-Security-Policy: { $ref: "#/components/headers/ContentSecurityPolicy" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media.", $ref: "#/components/responses/NotFound" }
        "412": { description: "`If-Match` does not have the ETag.", $ref: "#/components/responses/Problem" }
        "416": { $ref: "#/components/responses/RangeNotSatisfiable" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [server]
      operationId: serverDeleteMedia
      summary: Take a file down, with every id of the same bytes
      security: [{ apiKey: [] }]
      parameters:
        - { name: idOnly, in: query, description: "Ends only this id. Other uploads of the same bytes stay.", schema: { type: boolean, default: false } }
      responses:
        "204": { description: Every node refuses the ids. The file goes with its last id. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/media/{id}/links:
    parameters:
      - { $ref: "#/components/parameters/MediaPath" }
    post:
      tags: [server]
      operationId: serverCreateMediaLink
      summary: Make a link that needs no token
      security: [{ apiKey: [] }]
      responses:
        "201":
          description: Everyone gets the same link within one clock hour.
          content:
            application/json:
              schema:
                type: object
                required: [url, expiresAt]
                properties:
                  url: { type: string }
                  expiresAt: { type: string, format: date-time }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/media/{id}/renew:
    parameters:
      - { $ref: "#/components/parameters/MediaPath" }
    post:
      tags: [server]
      operationId: serverRenewMedia
      summary: Restart a media id's time to live
      security: [{ apiKey: [] }]
      description: Anyone with the id may renew it. A send renews its own files.
      responses:
        "200":
          description: The new expiry.
          content:
            application/json:
              schema: { type: object, required: [expiresAt], properties: { expiresAt: { type: string, format: date-time } } }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/uploads:
    options:
      tags: [server, uploads]
      operationId: serverDescribeUploads
      summary: Ask which parts of tus the server has
      security: []
      responses:
        "204":
          description: The version, the extensions, and the largest file of any type.
          headers:
            Tus-Version: { $ref: "#/components/headers/TusVersion" }
            Tus-Extension: { required: true, schema: { type: string, examples: ["creation,creation-with-upload,termination,expiration"] } }
            Tus-Max-Size: { required: true, schema: { type: integer } }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [server, uploads]
      operationId: serverCreateUpload
      summary: Begin a resumable upload
      security: [{ apiKey: [] }]
      parameters:
        - { $ref: "#/components/parameters/Uploader" }
        - { $ref: "#/components/parameters/TusResumable" }
        - { name: Upload-Length, in: header, required: true, description: The file's size., schema: { type: string, pattern: "^0*[1-9][0-9]{0,17}$" } }
        - name: Upload-Metadata
          in: header
          description: |
            Keys, each with a space and its value in base64, separated by commas. The server reads
            `type`, `name` (or `filename`) and `filetype`, the content type.
          schema: { type: string, maxLength: 4096, format: max-4096-bytes, examples: ["type aW1hZ2U=,name Y2F0LmpwZw=="] }
      requestBody:
        description: The first bytes, or all.
        content: { application/offset+octet-stream: {} }
      responses:
        "201":
          description: The upload exists.
          headers:
            Location: { $ref: "#/components/headers/Location" }
            Upload-Offset: { $ref: "#/components/headers/UploadOffset" }
            Upload-Expires: { $ref: "#/components/headers/UploadExpires" }
            Rookery-Media-Id: { $ref: "#/components/headers/RookeryMediaId" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The user is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "415": { $ref: "#/components/responses/UnsupportedMediaType" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { description: "Too many requests or uploads, or the daily quota is used up (`media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. With reason `disk_full`, the disk is down to its reserve.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/uploads/{upload}:
    parameters:
      - { name: upload, in: path, required: true, description: From `Location`., schema: { type: string, pattern: "^u_[a-z2-7]{24}_[0-9a-f-]{36}$" } }
      - { $ref: "#/components/parameters/TusResumable" }
    head:
      tags: [server, uploads]
      operationId: serverGetUpload
      summary: Ask where to resume
      security: [{ apiKey: [] }]
      description: It displaces an open PATCH. If all bytes are there but storing them failed, it tries again.
      parameters:
        - { $ref: "#/components/parameters/Uploader" }
      responses:
        "200":
          description: The upload's state.
          headers:
            Upload-Offset: { $ref: "#/components/headers/UploadOffset" }
            Upload-Expires: { $ref: "#/components/headers/UploadExpires" }
            Rookery-Media-Id: { $ref: "#/components/headers/RookeryMediaId" }
            Upload-Length: { required: true, schema: { type: integer } }
            Upload-Metadata: { description: As it was sent., schema: { type: string } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The user is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "The user has no such upload; start again.", $ref: "#/components/responses/NotFound" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { description: "Too many requests or uploads, or the daily quota is used up (`media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. With reason `disk_full`, the disk is down to its reserve.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    patch:
      tags: [server, uploads]
      operationId: serverAppendToUpload
      summary: Send the next bytes
      security: [{ apiKey: [] }]
      description: It displaces an open PATCH. If it is cut short, what has arrived is kept.
      parameters:
        - { $ref: "#/components/parameters/Uploader" }
        - { name: Upload-Offset, in: header, required: true, schema: { type: string, pattern: "^[0-9]{1,18}$" } }
      requestBody:
        content: { application/offset+octet-stream: {} }
      responses:
        "204":
          description: The bytes are synced.
          headers:
            Upload-Offset: { $ref: "#/components/headers/UploadOffset" }
            Upload-Expires: { $ref: "#/components/headers/UploadExpires" }
            Rookery-Media-Id: { $ref: "#/components/headers/RookeryMediaId" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The user is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "The user has no such upload; start again.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The offset is wrong, or a later request has taken over; ask with HEAD.", $ref: "#/components/responses/Conflict" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "413": { description: "The body goes beyond `Upload-Length`.", $ref: "#/components/responses/PayloadTooLarge" }
        "415": { $ref: "#/components/responses/UnsupportedMediaType" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { description: "Too many requests or uploads, or the daily quota is used up (`media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. With reason `disk_full`, the disk is down to its reserve.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [server, uploads]
      operationId: serverDeleteUpload
      summary: Delete an upload
      security: [{ apiKey: [] }]
      parameters:
        - { $ref: "#/components/parameters/Uploader" }
      responses:
        "204": { description: The upload is gone. Its media id stays valid if it has one. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The user is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "The user has no such upload; start again.", $ref: "#/components/responses/NotFound" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/messages:
    post:
      tags: [server]
      operationId: serverSend
      summary: Send a message as any user
      description: |
        As `POST /v1/messages`, but from device 0 of `from`. All of the sender's devices get a copy.
        It needs `id` or Idempotency-Key.
      security: [{ apiKey: [] }]
      parameters:
        - { name: Idempotency-Key, in: header, description: "Any text. Without `id`, the id is derived from `from`, `to` and this key.", schema: { type: string, minLength: 1, maxLength: 256, format: max-256-bytes } }
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [from, to]
              properties:
                from: { $ref: "#/components/schemas/UserId" }
                id: { $ref: "#/components/schemas/MessageId" }
                to: { $ref: "#/components/schemas/Conversation" }
                kind: { $ref: "#/components/schemas/Kind", default: TEXT }
                payload: { $ref: "#/components/schemas/Bytes", description: Opaque; at most 64 KiB before base64. }
                payloads:
                  type: array
                  description: One payload per device instead of `payload`, 256 KiB in all. Must name exactly the recipient's devices and all of the sender's. Not for groups.
                  items:
                    title: DevicePayload
                    type: object
                    additionalProperties: false
                    required: [user, device]
                    properties:
                      user: { $ref: "#/components/schemas/UserId" }
                      device: { $ref: "#/components/schemas/DeviceId" }
                      payload: { $ref: "#/components/schemas/Bytes" }
                replyTo: { $ref: "#/components/schemas/MessageId" }
                media: { $ref: "#/components/schemas/SendMedia" }
                mentions: { $ref: "#/components/schemas/Mentions" }
                ttl: { type: string, pattern: "^(0|[1-9][0-9]{0,10})(\\.[0-9]{1,9})?s$", not: { pattern: "^0(\\.0+)?s$" }, description: "How long it may wait, such as `3600s`; capped by the server's time to live." }
                push: { type: string, enum: [NONE, NORMAL, URGENT] }
                epoch: { $ref: "#/components/schemas/SendEpoch" }
                timer: { $ref: "#/components/schemas/SendTimer" }
            example: { id: 01935b3e-6f2c-7a4e-9d1b-2c3d4e5f6a7b, from: shop, to: { user: bob }, payload: aGVsbG8= }
      responses:
        "200":
          description: The message is on disk. `duplicate` is set if it was accepted earlier.
          content: { application/json: { schema: { $ref: "#/components/schemas/Sent" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The sender is banned, is not a member of that group, or may not send to it.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such sender or recipient.", $ref: "#/components/responses/NotFound" }
        "409": { description: "Reason `devices_mismatch`, with `missing` and `extra`; or `members_changed`, if `epoch` is not the group's.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        "507": { description: "The recipient's mailbox is full, or this sender's share of it.", $ref: "#/components/responses/MailboxFull" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/reports:
    post:
      tags: [contacts]
      operationId: report
      summary: Report another user to the operator
      description: |
        The user need not exist any more, and is not told. A retry with the same content gets the same id.
        An account may make 20 reports a day, and then gets 429 with the reason `reports`. See docs/operators/moderation.md.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [user]
              properties:
                user: { $ref: "#/components/schemas/UserId" }
                reason: { type: string, maxLength: 1000 }
                conversation:
                  oneOf:
                    - { $ref: "#/components/schemas/Conversation" }
                    - { $ref: "#/components/schemas/UserId" }
                    - { $ref: "#/components/schemas/GroupId" }
                messages: { $ref: "#/components/schemas/ReportedMessages" }
            example: { user: bob, reason: Spam }
      responses:
        "201":
          description: The report is on disk on a majority.
          content:
            application/json:
              schema: { type: object, required: [id], properties: { id: { type: string } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/reports:
    get:
      tags: [server]
      operationId: serverListReports
      summary: List the open or the resolved reports
      security: [{ apiKey: [] }]
      parameters:
        - { name: state, in: query, schema: { type: string, enum: [open, resolved], default: open } }
        - { name: after, in: query, allowEmptyValue: true, schema: { type: string, pattern: "^[0-9]{0,19}$" } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 1000, default: 100 } }
      responses:
        "200":
          description: A page, newest first. Large reports make it shorter. Pass `next` as `after` until `end` is true.
          content:
            application/json:
              schema:
                type: object
                required: [reports, next, end]
                properties:
                  reports: { type: array, items: { $ref: "#/components/schemas/Report" } }
                  next: { type: string }
                  end: { type: boolean }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/reports/{id}/resolve:
    parameters:
      - { name: id, in: path, required: true, schema: { type: string } }
    post:
      tags: [server]
      operationId: serverResolveReport
      summary: Close a report
      security: [{ apiKey: [] }]
      responses:
        "204": { description: "Resolved, now or earlier." }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/typing:
    post:
      tags: [server]
      operationId: serverTyping
      summary: Show typing or a draft as any user
      description: Takes `from` and the fields of the `typing` frame. It is never stored, and a non-member's is dropped.
      security: [{ apiKey: [] }]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [from, conversation]
              properties:
                from: { $ref: "#/components/schemas/UserId" }
                conversation: { $ref: "#/components/schemas/Conversation" }
                "on": { type: boolean }
                id: { $ref: "#/components/schemas/MessageId" }
                draft: { type: string, description: "The whole text so far of the message `id`, at most 32 KiB." }
            example: { from: shop, conversation: { user: bob }, "on": true }
      responses:
        "204": { description: "Taken, whether or not anyone gets it." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The sender is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such sender.", $ref: "#/components/responses/NotFound" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/group-keys/{key}:
    parameters:
      - { name: key, in: path, required: true, description: "Any text without control characters.", schema: { type: string, minLength: 1, maxLength: 256, format: max-256-bytes, pattern: '^[^\x00-\x1f\x7f-\x9f]+$' } }
    put:
      tags: [server]
      operationId: serverPutGroupKey
      summary: Find a group by your own key, or create it
      description: Calls for one key make one group. A group that exists is not changed. In a new one, `whoMayAdd` is `ADMINS` by default.
      security: [{ apiKey: [] }]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [owner]
              properties:
                owner: { $ref: "#/components/schemas/UserId" }
                name: { $ref: "#/components/schemas/Name" }
                description: { $ref: "#/components/schemas/GroupDescription" }
                icon: { $ref: "#/components/schemas/GroupIcon" }
                whoMaySend: { $ref: "#/components/schemas/Who" }
                whoMayAdd: { $ref: "#/components/schemas/Who" }
                pastVisible: { $ref: "#/components/schemas/PastVisible" }
                data: { $ref: "#/components/schemas/Data" }
                encrypted: { $ref: "#/components/schemas/Encrypted" }
                members: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                type: { type: string, enum: [GROUP, CHANNEL], default: GROUP }
            example: { owner: alice, name: Climbing, members: [bob] }
      responses:
        "200":
          description: The group that has the key.
          content: { application/json: { schema: { allOf: [{ $ref: "#/components/schemas/GroupWithoutRole" }, { required: [notAdded] }] } } }
        "201":
          description: The group as its owner sees it.
          content: { application/json: { schema: { allOf: [{ $ref: "#/components/schemas/Group" }, { required: [notAdded] }] } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The owner is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such owner.", $ref: "#/components/responses/NotFound" }
        "409": { description: "Reason `too_many_members` or `too_many_groups`.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [server]
      operationId: serverGetGroupKey
      summary: Find a group by your own key
      security: [{ apiKey: [] }]
      responses:
        "200":
          description: The group that has the key.
          content: { application/json: { schema: { $ref: "#/components/schemas/GroupWithoutRole" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "No group has this key.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups:
    post:
      tags: [server]
      operationId: serverCreateGroup
      summary: Create a group for an owner
      description: |
        As `POST /v1/groups`, but blocks keep no member out, and `whoMayAdd` is `ADMINS` by default.
      security: [{ apiKey: [] }]
      parameters:
        - { name: Idempotency-Key, in: header, description: "Any text. A later call with the same owner and key returns the same group.", schema: { type: string, minLength: 1, maxLength: 256, format: max-256-bytes } }
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [owner]
              properties:
                owner: { $ref: "#/components/schemas/UserId" }
                name: { $ref: "#/components/schemas/Name" }
                description: { $ref: "#/components/schemas/GroupDescription" }
                icon: { $ref: "#/components/schemas/GroupIcon" }
                whoMaySend: { $ref: "#/components/schemas/Who" }
                whoMayAdd: { $ref: "#/components/schemas/Who" }
                pastVisible: { $ref: "#/components/schemas/PastVisible" }
                data: { $ref: "#/components/schemas/Data" }
                encrypted: { $ref: "#/components/schemas/Encrypted" }
                members: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                type: { type: string, enum: [GROUP, CHANNEL], default: GROUP }
            example: { owner: alice, name: Climbing, members: [bob] }
      responses:
        "201":
          description: The group as its owner sees it.
          content: { application/json: { schema: { allOf: [{ $ref: "#/components/schemas/Group" }, { required: [notAdded] }] } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The owner is banned, or has left the group that the key names.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such owner, or the key names a group that was deleted.", $ref: "#/components/responses/NotFound" }
        "409": { description: "Reason `too_many_members` or `too_many_groups`.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [server]
      operationId: serverListGroups
      summary: List a user's groups
      security: [{ apiKey: [] }]
      parameters:
        - { name: user, in: query, required: true, schema: { $ref: "#/components/schemas/UserId" } }
        - { name: after, in: query, allowEmptyValue: true, schema: { type: string, pattern: "^(g_[A-Za-z0-9+_.@ -]{1,62})?$" } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 256, default: 100 } }
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [groups, next, end]
                properties:
                  groups: { type: array, items: { $ref: "#/components/schemas/Group" } }
                  quarantined: { type: array, items: { $ref: "#/components/schemas/GroupId" }, description: "Groups of this page that are out of service, and therefore not in `groups`. Absent if there are none." }
                  next: { type: string }
                  end: { type: boolean }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [server]
      operationId: serverGetGroup
      summary: Read a group
      security: [{ apiKey: [] }]
      responses:
        "200":
          description: The group.
          content: { application/json: { schema: { $ref: "#/components/schemas/GroupWithoutRole" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    patch:
      tags: [server]
      operationId: serverPatchGroup
      summary: Change a group
      security: [{ apiKey: [] }]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: { $ref: "#/components/schemas/Name" }
                description: { $ref: "#/components/schemas/GroupDescription" }
                icon: { $ref: "#/components/schemas/GroupIcon" }
                whoMaySend: { $ref: "#/components/schemas/Who" }
                whoMayAdd: { $ref: "#/components/schemas/Who" }
                pastVisible: { $ref: "#/components/schemas/PastVisible" }
                data: { $ref: "#/components/schemas/Data" }
                encrypted: { $ref: "#/components/schemas/Encrypted" }
      responses:
        "200":
          description: The group after the change.
          content: { application/json: { schema: { $ref: "#/components/schemas/GroupWithoutRole" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [server]
      operationId: serverDeleteGroup
      summary: Delete a group
      description: It also erases the history of a group that is closed, or whose last member has left.
      security: [{ apiKey: [] }]
      responses:
        "204": { description: "Deleted." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}/close:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    post:
      tags: [server]
      operationId: serverCloseGroup
      summary: Close a group
      description: The group leaves its members' lists, and nobody can write to it. Its members and the backend can still read its history. Repeating the call is safe.
      security: [{ apiKey: [] }]
      responses:
        "200":
          description: The closed group.
          content: { application/json: { schema: { $ref: "#/components/schemas/GroupWithoutRole" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The group is a channel or is encrypted, or the server keeps no history.", $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}/members:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [server]
      operationId: serverListMembers
      summary: List the members of a group
      security: [{ apiKey: [] }]
      parameters:
        - { name: after, in: query, allowEmptyValue: true, schema: { type: string, pattern: "^([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)?$" } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 1024, default: 1024 } }
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [members, next, end]
                properties:
                  members: { type: array, items: { $ref: "#/components/schemas/Member" } }
                  next: { type: string }
                  end: { type: boolean }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [server]
      operationId: serverAddMembers
      summary: Add several members
      description: Each user is added as by `PUT .../members/{user}`, but a group gets one event for all. After 429 or 503 some may be members; repeat the call.
      security: [{ apiKey: [] }]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                users: { type: array, maxItems: 256, items: { $ref: "#/components/schemas/UserId" } }
            example: { users: [bob] }
      responses:
        "200":
          description: The users are members, except those in `notAdded`.
          content:
            application/json:
              schema:
                type: object
                required: [notAdded]
                properties:
                  notAdded: { type: array, items: { $ref: "#/components/schemas/NotAdded" } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}/members/{user}:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
      - { name: user, in: path, required: true, schema: { $ref: "#/components/schemas/UserId" } }
    put:
      tags: [server]
      operationId: serverSetMember
      summary: Add a member, or change a role
      description: |
        `OWNER` hands the group over to a member, and makes the previous owner an admin.
      security: [{ apiKey: [] }]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                role: { $ref: "#/components/schemas/Role" }
      responses:
        "204": { description: "The user is a member with that role." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group or user.", $ref: "#/components/responses/NotFound" }
        "409": { description: "As for `setMember`.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [server]
      operationId: serverRemoveMember
      summary: Remove a member, or the owner
      description: In a closed group, this ends the member's access to the history.
      security: [{ apiKey: [] }]
      parameters:
        - { name: ban, in: query, description: "Also bans the user, who need not be a member. With 4,096 bans, the call gets 409.", schema: { type: boolean, default: false } }
      responses:
        "204": { description: "The user is not a member." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The user owns a channel that has subscribers and no admin.", $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}/invites:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [server]
      operationId: serverListGroupInvites
      summary: List invitations
      security: [{ apiKey: [] }]
      responses:
        "200":
          description: The unexpired invitations that you may revoke, by expiry.
          content: { application/json: { schema: { $ref: "#/components/schemas/GroupInvites" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [server]
      operationId: serverCreateGroupInvite
      summary: Create an invitation
      security: [{ apiKey: [] }]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                ttl:
                  type: string
                  description: How long the code is valid; above 0 and at most 90 days (`2160h`).
                  pattern: "^([0-9]+(\\.[0-9]+)?(ms|s|m|h))+$"
                  not: { pattern: "^[0.smh]+$" }
                  format: duration-up-to-2160h
                  default: 168h
      responses:
        "201":
          description: The invitation.
          content:
            application/json:
              schema:
                type: object
                required: [code, expiresAt]
                properties:
                  id: { type: string }
                  code: { type: string }
                  expiresAt: { type: string, format: date-time }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}/invites/{code}:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
      - { name: code, in: path, required: true, schema: { type: string, minLength: 1 } }
    delete:
      tags: [server]
      operationId: serverRevokeGroupInvite
      summary: Revoke an invitation by its code or its id
      security: [{ apiKey: [] }]
      responses:
        "204": { description: "The code is not valid." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}/bans:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [server]
      operationId: serverListGroupBans
      summary: List the banned users
      security: [{ apiKey: [] }]
      responses:
        "200":
          description: All bans, by user id.
          content: { application/json: { schema: { $ref: "#/components/schemas/GroupBans" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}/bans/{user}:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
      - { name: user, in: path, required: true, schema: { $ref: "#/components/schemas/UserId" } }
    delete:
      tags: [server]
      operationId: serverLiftGroupBan
      summary: Lift a ban
      security: [{ apiKey: [] }]
      responses:
        "204": { description: "The user is not banned." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}/join:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    post:
      tags: [server]
      operationId: serverJoinGroup
      summary: Redeem an invitation for a user
      security: [{ apiKey: [] }]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [user, code]
              properties:
                user: { $ref: "#/components/schemas/UserId" }
                code: { type: string, minLength: 1 }
      responses:
        "204": { description: "The user is a member." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "Reason `invite_required` or `banned`.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group or user.", $ref: "#/components/responses/NotFound" }
        "409": { description: "Reason `too_many_members` or `too_many_groups`.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}/history:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [server]
      operationId: serverReadGroupHistory
      summary: Read a page of all the history that a group keeps
      description: It does not matter who is a member, or what members have cleared. Without the setting `history`, pages come from the group's log.
      security: [{ apiKey: [] }]
      parameters:
        - { name: limit, in: query, description: Edits and reactions do not count., schema: { type: integer, minimum: 1, maximum: 256, default: 50 } }
        - { name: before, in: query, description: A cursor., schema: { type: string } }
        - { name: after, in: query, description: A cursor., schema: { type: string } }
        - { name: around, in: query, schema: { $ref: "#/components/schemas/MessageId" } }
      responses:
        "200": { $ref: "#/components/responses/HistoryPage" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group, or no message with the id in `around`.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}/messages:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [server]
      operationId: serverGroupHistory
      summary: Read all of a group's stored messages and events
      security: [{ apiKey: [] }]
      parameters:
        - { name: after, in: query, schema: { type: string, pattern: "^[0-9]+$", format: uint64 } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 256, default: 100 } }
      responses:
        "200":
          description: A page.
          content:
            application/json:
              schema:
                type: object
                required: [messages, next, end]
                properties:
                  messages: { type: array, items: { $ref: "#/components/schemas/HistoryFrame" } }
                  next: { $ref: "#/components/schemas/Number64" }
                  end: { type: boolean }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}/receipts:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [server]
      operationId: serverGroupReceipts
      summary: List who received and read any message
      security: [{ apiKey: [] }]
      parameters:
        - { name: order, in: query, required: true, schema: { type: string, pattern: "^0*[1-9][0-9]*$", format: uint64 } }
      responses:
        "200":
          description: Current members but the sender.
          content:
            application/json:
              schema:
                type: object
                required: [delivered, read]
                properties:
                  delivered: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                  read: { type: array, items: { $ref: "#/components/schemas/UserId" } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group, it is a channel, or the order is not a stored message.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/ws:
    get:
      tags: [node]
      operationId: connect
      summary: The WebSocket
      description: |
        RFC 6455; docs/protocol.md has the rest. A bad token does not fail the upgrade: the
        connection is closed with 4101.
      security:
        - token: []
        - {}
      parameters:
        - name: Sec-WebSocket-Protocol
          in: header
          description: "`rookery.v1.json` or `rookery.v1.protobuf`; JSON if none is offered."
          schema: { type: string, pattern: "^[ ,\\t]*$|(^|[ ,\\t])rookery\\.v1\\.(json|protobuf)([ ,\\t]|$)" }
      responses:
        "101": { description: "The connection is now a WebSocket." }
        "400": { description: "Only other subprotocols are offered, or the handshake is broken.", $ref: "#/components/responses/InvalidArgument" }
        "426": { $ref: "#/components/responses/UpgradeRequired" }
        "429": { description: Too many unauthenticated connections from this address., $ref: "#/components/responses/RateLimited" }
        "503": { description: "The node is full or shutting down.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/ice:
    get:
      tags: [node]
      operationId: listIceServers
      summary: STUN and TURN servers for a call
      description: |
        Pass the answer to `RTCPeerConnection`. Ask before each call, because TURN credentials
        expire, by default after an hour.
      responses:
        "200":
          description: The servers. The list is empty unless the operator has set `ice-servers`.
          content:
            application/json:
              schema:
                type: object
                required: [iceServers]
                properties:
                  iceServers:
                    type: array
                    items:
                      type: object
                      required: [urls]
                      properties:
                        urls: { type: array, minItems: 1, items: { type: string, pattern: "^(stun|turn)s?:" } }
                        username: { type: string, description: For TURN servers only. }
                        credential: { type: string, description: For TURN servers only. }
              example: { iceServers: [{ urls: ["stun:turn.example.org"] }] }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/nodes:
    get:
      tags: [node]
      operationId: listNodes
      summary: Where to connect
      security: []
      responses:
        "200":
          description: The nodes, best first.
          content:
            application/json:
              schema:
                type: object
                required: [nodes]
                properties:
                  nodes:
                    type: array
                    items:
                      type: object
                      required: [node, url]
                      properties:
                        node: { type: string }
                        url: { type: string, format: uri, pattern: "^wss?://", description: The node's WebSocket URL. }
              example: { nodes: [{ node: n1, url: "ws://127.0.0.1:8080/v1/ws" }] }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /healthz:
    get:
      tags: [node]
      operationId: healthz
      summary: Liveness probe
      description: It fails with `unavailable` while a step of an actor does not end. A stalled disk does not make it fail.
      security: []
      responses:
        "200": { $ref: "#/components/responses/Status" }
        default: { $ref: "#/components/responses/Problem" }

  /readyz:
    get:
      tags: [node]
      operationId: readyz
      summary: Readiness probe
      security: []
      responses:
        "200": { $ref: "#/components/responses/Status" }
        "503": { description: "The node is not ready.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /servingz:
    get:
      tags: [node]
      operationId: servingz
      summary: Probe for load balancers
      description: Unlike `/readyz`, it stays 200 while only some shards have no leader.
      security: []
      responses:
        "200": { $ref: "#/components/responses/Status" }
        "503": { description: "Send clients to another node.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

components:
  securitySchemes:
    apiKey:
      type: http
      scheme: bearer
      description: From `rookery ctl api-key create`. It opens the calls under /v1/server, and no others.
    token:
      type: http
      scheme: bearer
      bearerFormat: JWT
      description: Valid for 24 hours by default, and only while its device is linked.
    link:
      type: apiKey
      in: query
      name: signature
      description: Part of the URL that `createMediaLink` returns. Use that URL as it is.

  parameters:
    RemoveMedia:
      name: media
      in: query
      description: Also deletes the message's files that its author has uploaded. The call gets 409 if the server no longer knows them.
      schema: { type: boolean, default: false }
    Uploader: { name: user, in: query, required: true, description: Whose uploads these are., schema: { $ref: "#/components/schemas/UserId" } }
    MediaPath:
      name: id
      in: path
      required: true
      schema: { $ref: "#/components/schemas/MediaId" }
    TusResumable:
      name: Tus-Resumable
      in: header
      required: true
      schema: { type: string, enum: ["1.0.0"] }
    UserPath:
      name: id
      in: path
      required: true
      description: "A user id; your own, except for GET. Write the ids `.` and `..` with `%2E`. Browsers undo that escape, so use the prefix form `user:..` there, which works for any id."
      schema: { $ref: "#/components/schemas/UserId" }
    GroupPath:
      name: group
      in: path
      required: true
      schema: { $ref: "#/components/schemas/GroupId" }

  responses:
    Conversations:
      description: A page.
      content:
        application/json:
          schema:
            type: object
            required: [conversations, next, end]
            properties:
              conversations:
                type: array
                items:
                  title: ConversationSummary
                  type: object
                  required: [conversation, time, order, unread, muted]
                  properties:
                    conversation: { $ref: "#/components/schemas/Conversation" }
                    time: { type: string, format: uint64, description: The time of the last message. }
                    order: { type: string, format: uint64, description: "Reading up to it makes `unread` 0." }
                    readUpTo: { type: string, format: uint64, description: "How far the user has read. Absent if that is 0." }
                    unread: { type: integer, minimum: 0 }
                    muted: { type: boolean }
                    mutedUntil: { type: string, format: date-time, description: Absent if the mute has no end. }
                    accepted: { type: boolean, description: The user has read or written in this direct conversation. }
                    last: { $ref: "#/components/schemas/HistoryFrame", description: "With history, the newest message, with its edit applied." }
                    name: { type: string, description: "With `details`, the name of the user or group." }
                    picture: { type: string, description: "With `details`, the user's picture or the group's icon." }
                    data: { $ref: "#/components/schemas/Data" }
                    receipt: { $ref: "#/components/schemas/ListedReceipt" }
              next: { type: string, description: The `after` of the next page. }
              end: { type: boolean }
              unreadTotal: { type: integer, minimum: 0, description: "The sum of `unread` over all conversations, muted ones too. With over 256 conversations, a later page's sum may be 10 seconds old." }
    Export:
      description: A zip file. After a failure halfway, the response breaks off.
      headers:
        Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
      content: { application/zip: {} }
    HistoryPage:
      description: Oldest first. A message's edit and reactions follow it. A page with a cursor may be short or empty.
      content:
        application/json:
          schema:
            type: object
            required: [messages]
            properties:
              messages: { type: array, items: { $ref: "#/components/schemas/HistoryFrame" } }
              before: { type: string, description: "The cursor to older messages, if there are any." }
              after: { type: string, description: "The cursor to newer messages, if there are any." }
    Status:
      description: OK.
      content:
        application/json:
          schema: { type: object, required: [status], properties: { status: { type: string } } }
    Problem:
      description: An error.
      content: { application/problem+json: { schema: { $ref: "#/components/schemas/Problem" } } }
    InvalidArgument:
      description: The request is invalid; `detail` names the field at fault.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 400 }, code: { const: invalid_argument } } }
    Unauthenticated:
      description: The token is missing, wrong or expired (`token_expired`), its device is unlinked (`device_unlinked`), or the account is banned (`banned`).
      headers: { WWW-Authenticate: { $ref: "#/components/headers/WWWAuthenticate" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 401 }, code: { const: unauthenticated } } }
    PermissionDenied:
      description: The caller may not do this.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 403 }, code: { const: permission_denied } } }
    NotFound:
      description: There is no such user, or none that you may see.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 404 }, code: { const: not_found } } }
    Conflict:
      description: The request conflicts with the current state.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 409 }, code: { enum: [already_exists, failed_precondition] } } }
    PayloadTooLarge:
      description: The body or its payload is too large.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 413 }, code: { const: payload_too_large } } }
    WrongTusVersion:
      description: "`Tus-Resumable` is missing or names another version."
      headers: { Tus-Version: { $ref: "#/components/headers/TusVersion" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 412 }, code: { const: failed_precondition } } }
    UnsupportedMediaType:
      description: The body is not `application/offset+octet-stream`.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 415 }, code: { const: invalid_argument } } }
    RangeNotSatisfiable:
      description: The range is malformed, or outside the file.
      headers: { Content-Range: { $ref: "#/components/headers/ContentRange" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 416 }, code: { const: invalid_argument } } }
    UpgradeRequired:
      description: The request is not a WebSocket upgrade of version 13.
      headers:
        Upgrade:
          required: true
          schema: { type: string, enum: [websocket] }
        Sec-WebSocket-Version:
          required: true
          schema: { type: string, enum: ["13"] }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 426 }, code: { const: invalid_argument } } }
    Locked:
      description: Retry later, and keep the upload. It stands for a 429 or 503, after which tus clients would not resume.
      headers: { Retry-After: { $ref: "#/components/headers/RetryAfter" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 423 }, code: { enum: [rate_limited, unavailable] } } }
    RateLimited:
      description: Too many requests; retry after `retryAfterMs`.
      headers: { Retry-After: { $ref: "#/components/headers/RetryAfter" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 429 }, code: { const: rate_limited } } }
    Unavailable:
      description: "Retry later. With reason `outcome_unknown`, the request may have taken effect."
      headers: { Retry-After: { $ref: "#/components/headers/RetryAfter" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 503 }, code: { const: unavailable } } }
    MailboxFull:
      description: The mailbox is full; retry after `retryAfterMs`, in order.
      headers: { Retry-After: { $ref: "#/components/headers/RetryAfter" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 507 }, code: { const: mailbox_full } } }

  headers:
    RetryAfter:
      description: Seconds.
      required: true
      schema: { type: integer, minimum: 1 }
    WWWAuthenticate:
      description: The Bearer challenge.
      required: true
      schema: { type: string, pattern: "^Bearer " }
    Location: { description: "The path of what was created. Behind a path prefix it may be relative to the request's URL.", required: true, schema: { type: string, pattern: "(^|/v1/(server/)?)(media|uploads)/" } }
    ETag: { description: "The file's SHA-256, in quotes.", required: true, schema: { type: string, pattern: '^"[0-9a-f]{64}"$' } }
    CacheControl: { description: "`public` with `s-maxage=0` for a link. With a token, `private`, and `no-store` if requested.", required: true, schema: { type: string, pattern: "(immutable|no-store)$" } }
    AccelExpires: { description: "Makes nginx revalidate a link.", schema: { type: string, enum: ["@1"] } }
    ContentDisposition: { description: "`inline` for raster images, audio and video; with the file's name.", required: true, schema: { type: string } }
    ContentSecurityPolicy: { required: true, schema: { type: string, pattern: sandbox } }
    AcceptRanges: { required: true, schema: { type: string, enum: [bytes] } }
    ContentRange: { schema: { type: string, pattern: "^bytes " } }
    TusVersion: { required: true, schema: { type: string, enum: ["1.0.0"] } }
    UploadOffset: { description: How many bytes are synced., required: true, schema: { type: integer, minimum: 0 } }
    UploadExpires: { description: "When the upload is deleted unless it changes, as an HTTP date.", required: true, schema: { type: string } }
    RookeryMediaId: { description: Present once the file is synced on a majority of its nodes., schema: { $ref: "#/components/schemas/MediaId" } }

  schemas:
    UserId:
      type: string
      description: 1 to 64 of `A-Z a-z 0-9 + - _ . @`, not beginning with `g_`.
      pattern: "^([A-Za-fh-z0-9+_.@-][A-Za-z0-9+_.@-]{0,63}|g([A-Za-z0-9+.@-][A-Za-z0-9+_.@-]{0,62})?)$"
      examples: ["+4915112345678", alice]
    DeviceId: { type: integer, format: int64, minimum: 1, maximum: 4294967295 }
    GroupId: { type: string, pattern: "^g_[A-Za-z0-9+_.@-]{1,62}$" }
    MessageId:
      type: string
      format: uuid
      pattern: "^[0-9A-Fa-f]{8}-[0-9A-Fa-f]{4}-[0-9A-Fa-f]{4}-[0-9A-Fa-f]{4}-[0-9A-Fa-f]{12}$"
      description: Generated by the client (version 7 advised), never all zeroes. Accepted in either case, returned in lower case.
    Number64:
      type: string
      pattern: "^(0|[1-9][0-9]{0,19})$"
      format: uint64
      description: An unsigned 64-bit integer.
    Duration:
      type: string
      description: A number with the unit ms, s, m or h.
      pattern: "^(0|([0-9]+(\\.[0-9]+)?(ms|s|m|h))+)$"
      examples: [30s, 0.5s, 1m]
    Seq:
      description: A seq of the mailbox, from 1.
      oneOf:
        - { type: string, pattern: "^[1-9][0-9]{0,19}$", format: uint64 }
        - { type: integer, minimum: 1, maximum: 18446744073709551615 }
    Name: { type: string, maxLength: 128, format: max-128-bytes }
    NewPassword: { type: string, minLength: 2, maxLength: 256, format: 8-to-256-bytes }
    Password: { type: string, minLength: 1, maxLength: 256, format: max-256-bytes }
    IssuerToken: { type: string, minLength: 1, maxLength: 16384, format: max-16384-bytes, description: A token of the external identity provider. }
    Bytes:
      type: string
      contentEncoding: base64
      pattern: "^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}(==)?|[A-Za-z0-9+/]{3}=?)?$|^([A-Za-z0-9_-]{4})*([A-Za-z0-9_-]{2}(==)?|[A-Za-z0-9_-]{3}=?)?$"
      description: Base64. Returned in the standard alphabet with padding; the URL alphabet and missing padding are accepted.
    Prekey:
      type: object
      additionalProperties: false
      description: "`key` has 1 byte to 2 KiB, and `signature` at most 2 KiB."
      required: [kind, id, key]
      properties:
        kind: { type: string, format: 1-to-64-bytes }
        id: { type: string, format: 1-to-64-bytes }
        key: { type: string, contentEncoding: base64, minLength: 1, allOf: [{ $ref: "#/components/schemas/Bytes" }] }
        signature: { $ref: "#/components/schemas/Bytes" }
        lastResort: { type: boolean, description: The key is handed out whenever no one-time key of its kind is. }
    ReportedMessages:
      type: array
      maxItems: 20
      description: The reporter's copies, decrypted if the chat is encrypted. The payloads have at most 64 KiB in all.
      items:
        type: object
        additionalProperties: false
        required: [id]
        properties:
          id: { $ref: "#/components/schemas/MessageId" }
          kind: { $ref: "#/components/schemas/Kind" }
          payload: { $ref: "#/components/schemas/Bytes" }
    Report:
      type: object
      required: [id, createdAt, reporter, user, reason, messages, notice]
      properties:
        id: { type: string }
        createdAt: { type: string, format: date-time }
        resolvedAt: { type: string, format: date-time }
        reporter: { $ref: "#/components/schemas/UserId" }
        user: { $ref: "#/components/schemas/UserId" }
        reason: { type: string }
        conversation: { $ref: "#/components/schemas/Conversation" }
        messages:
          type: array
          description: The reporter's copies, decrypted if the chat is encrypted.
          maxItems: 20
          items:
            title: ReportedMessage
            type: object
            required: [id]
            properties:
              id: { $ref: "#/components/schemas/MessageId" }
              kind: { $ref: "#/components/schemas/Kind" }
              payload: { $ref: "#/components/schemas/Bytes" }
              matches: { type: boolean, x-tristate: true, description: "Whether the reported user wrote this, by the server's copy at the time of the report. It is absent if the server had no plaintext." }
        notice: { type: string, description: "Says that the messages come from the reporter, and are not proof." }
    PrekeyCounts:
      type: object
      required: [counts]
      properties:
        counts:
          type: object
          description: One-time keys by kind. A kind of which the device has no key at all is absent.
          additionalProperties: { type: integer, minimum: 0 }
    DeviceKeyList:
      type: object
      required: [devices]
      properties:
        onceHadKeys:
          type: array
          description: Only from `POST /v1/identities`. The users who have ever had a device with keys.
          items: { $ref: "#/components/schemas/UserId" }
        hadKeys:
          type: array
          description: Only from `POST /v1/identities`. The users who have no device now, and once had one with keys.
          items: { $ref: "#/components/schemas/UserId" }
        hidden:
          type: array
          description: Only from `POST /v1/identities`. The users whose keys the server's rules hide from the caller. They are in the other two lists too.
          items: { $ref: "#/components/schemas/UserId" }
        devices:
          type: array
          items:
            type: object
            required: [user, device]
            properties:
              user: { $ref: "#/components/schemas/UserId" }
              device: { $ref: "#/components/schemas/DeviceId" }
              suite: { type: string }
              identity: { $ref: "#/components/schemas/Bytes" }
              registrationId: { type: integer, minimum: 1 }
              certificate: { $ref: "#/components/schemas/Bytes" }
              prekeys: { type: array, maxItems: 8, items: { $ref: "#/components/schemas/Prekey" }, description: Only in the answer to a claim. }
    Kind:
      type: string
      enum: [TEXT, IMAGE, VIDEO, AUDIO, DOCUMENT, LOCATION, CONTACT, STATUS, ENCRYPTED, CONTROL, CUSTOM]
    Conversation:
      description: The other party, from the reader's side.
      oneOf:
        - type: object
          additionalProperties: false
          required: [user]
          properties: { user: { $ref: "#/components/schemas/UserId" } }
        - type: object
          additionalProperties: false
          required: [group]
          properties: { group: { $ref: "#/components/schemas/GroupId" } }
    Device:
      type: object
      required: [user, device]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        device: { $ref: "#/components/schemas/DeviceId" }
    Sender:
      type: object
      required: [user]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        device: { $ref: "#/components/schemas/DeviceId", description: "Omitted for device 0, which is the server API." }
    Account:
      type: object
      required: [user, name, createdAt, banned]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        name: { type: string }
        createdAt: { type: string, format: date-time }
        banned: { type: boolean }
        bannedUntil: { type: string, format: date-time, description: Only if the ban ends by itself. }
    AccountDetails:
      type: object
      required: [user, name, createdAt, banned, hasPassword, devices, mailboxEntries, mailboxBytes, groups, blocks]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        name: { type: string }
        picture: { type: string }
        about: { type: string }
        bot: { type: boolean }
        data: { $ref: "#/components/schemas/Data" }
        createdAt: { type: string, format: date-time }
        banned: { type: boolean }
        bannedUntil: { type: string, format: date-time, description: Only if the ban ends by itself. }
        hasPassword: { type: boolean }
        mailboxEntries: { type: integer }
        mailboxBytes: { $ref: "#/components/schemas/Number64" }
        groups: { type: integer }
        blocks: { type: integer }
        devices:
          type: array
          items:
            title: AccountDevice
            type: object
            required: [device, name, linkedAt, lastSeen, online, waiting]
            properties:
              device: { $ref: "#/components/schemas/DeviceId" }
              name: { type: string }
              linkedAt: { type: string, format: date-time }
              lastSeen: { type: string, format: date-time }
              online: { type: boolean }
              waiting: { type: integer, description: Entries that it has not acked. }
    Token:
      type: object
      required: [user, device, token, expiresAt]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        device: { $ref: "#/components/schemas/DeviceId" }
        token: { type: string }
        expiresAt: { type: string, format: date-time }
        refreshToken: { type: string, description: "Given once: at login, or at the first renewal by password or issuer token of a device that has none." }
        serverId: { type: string, description: "Names this server, also after a restore. Pass it on to the client." }
    Privacy:
      type: object
      additionalProperties: false
      properties:
        lastSeen:
          type: string
          enum: [EVERYONE, CONTACTS, NOBODY]
          description: Who can see your presence and last-seen time. Contacts are the users on your contact list, and those with whom you have exchanged messages in both directions.
        groups:
          type: string
          enum: [EVERYONE, CONTACTS, NOBODY]
          description: Who may add you to a group or channel. Others get the reason `privacy`.
        readReceipts:
          type: string
          enum: [EVERYONE, NOBODY]
          description: Who learns that you have read their direct messages or viewed their status posts. Groups are not affected.
    Profile:
      type: object
      required: [user]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        name: { type: string }
        picture: { type: string }
        about: { type: string }
        bot: { type: boolean }
        data: { $ref: "#/components/schemas/Data" }
        online: { type: boolean }
        lastSeen: { type: string, format: date-time }
        privacy: { $ref: "#/components/schemas/Privacy" }
        firstDevice: { type: integer, minimum: 2, description: "Set by `GET /v1/users/{id}` if the name has had an earlier owner. Messages from lower device ids are not this account's." }
    Send:
      type: object
      additionalProperties: false
      required: [to]
      properties:
        id: { $ref: "#/components/schemas/MessageId" }
        to: { $ref: "#/components/schemas/Conversation" }
        kind: { $ref: "#/components/schemas/Kind", default: TEXT }
        payload: { $ref: "#/components/schemas/Bytes", description: Opaque; at most 64 KiB before base64. }
        payloads:
          type: array
          description: One payload per device instead of `payload`, 256 KiB in all. Must name exactly the recipient's devices and your other devices. Not for groups.
          items:
            type: object
            additionalProperties: false
            required: [user, device]
            properties:
              user: { $ref: "#/components/schemas/UserId" }
              device: { $ref: "#/components/schemas/DeviceId" }
              payload: { $ref: "#/components/schemas/Bytes" }
        replyTo: { $ref: "#/components/schemas/MessageId" }
        media: { $ref: "#/components/schemas/SendMedia" }
        mentions: { $ref: "#/components/schemas/Mentions" }
        ttl: { type: string, pattern: "^(0|[1-9][0-9]{0,10})(\\.[0-9]{1,9})?s$", not: { pattern: "^0(\\.0+)?s$" }, description: "How long it may wait, such as `3600s`; capped by the server's time to live." }
        push: { type: string, enum: [NONE, NORMAL, URGENT] }
        epoch: { $ref: "#/components/schemas/SendEpoch" }
        timer: { $ref: "#/components/schemas/SendTimer" }
        knownDevice: { $ref: "#/components/schemas/DeviceId", description: "A device that the recipient has or had. If the name has a later owner, the send gets 404. Not for groups." }
    Sent:
      type: object
      required: [id, conversation, order, time]
      properties:
        id: { $ref: "#/components/schemas/MessageId" }
        conversation: { $ref: "#/components/schemas/Conversation" }
        order: { $ref: "#/components/schemas/Number64" }
        time: { $ref: "#/components/schemas/Number64" }
        duplicate: { type: boolean, description: True if the id was accepted earlier. }
        payload: { description: "What the recipients get, if the before-send hook rewrote it.", $ref: "#/components/schemas/Bytes" }
    Frame:
      description: A server frame of the WebSocket, by its name.
      oneOf:
        - type: object
          required: [deliver]
          properties: { deliver: { $ref: "#/components/schemas/Deliver" } }
        - type: object
          required: [receipt]
          properties: { receipt: { $ref: "#/components/schemas/Receipt" } }
        - type: object
          required: [deviceEvent]
          properties: { deviceEvent: { $ref: "#/components/schemas/DeviceEvent" } }
        - type: object
          required: [groupEvent]
          properties: { groupEvent: { allOf: [{ $ref: "#/components/schemas/GroupEvent" }, { required: [seq] }] } }
        - type: object
          required: [typing]
          properties:
            typing:
              type: object
              required: [from, conversation]
              properties:
                from: { $ref: "#/components/schemas/Sender" }
                conversation: { $ref: "#/components/schemas/Conversation" }
                "on": { type: boolean }
                id: { $ref: "#/components/schemas/MessageId" }
                draft: { type: string }
        - type: object
          required: [signal]
          properties:
            signal:
              type: object
              required: [from]
              properties: { from: { $ref: "#/components/schemas/Device" }, bytes: { $ref: "#/components/schemas/Bytes" } }
    HistoryFrame:
      description: An entry of a history or of a group's log, as a server frame without `seq`.
      oneOf:
        - type: object
          required: [deliver]
          properties: { deliver: { $ref: "#/components/schemas/Message" } }
        - type: object
          required: [groupEvent]
          properties: { groupEvent: { $ref: "#/components/schemas/GroupEvent" } }
        - type: object
          required: [post]
          properties: { post: { $ref: "#/components/schemas/Post" } }
    Post:
      type: object
      description: A message in a channel.
      required: [group, order, id, from, time, kind]
      properties:
        group: { $ref: "#/components/schemas/GroupId" }
        order: { $ref: "#/components/schemas/Number64" }
        id: { $ref: "#/components/schemas/MessageId" }
        from: { $ref: "#/components/schemas/Sender" }
        time: { $ref: "#/components/schemas/Number64" }
        kind: { $ref: "#/components/schemas/Kind" }
        replyTo: { $ref: "#/components/schemas/MessageId" }
        removedBy: { type: string, description: "In a `delete` that the server has made: the user who removed the message, or `*` for the backend." }
        mentions: { $ref: "#/components/schemas/Mentions" }
        lifetime: { $ref: "#/components/schemas/Lifetime" }
        payload: { $ref: "#/components/schemas/Bytes" }
    Deliver: { allOf: [{ $ref: "#/components/schemas/Message" }, { required: [seq] }] }
    Message:
      type: object
      required: [id, from, conversation, order, time, kind]
      properties:
        seq: { $ref: "#/components/schemas/Number64" }
        id: { $ref: "#/components/schemas/MessageId" }
        from: { $ref: "#/components/schemas/Sender" }
        conversation: { $ref: "#/components/schemas/Conversation" }
        order: { $ref: "#/components/schemas/Number64" }
        time: { $ref: "#/components/schemas/Number64" }
        kind: { $ref: "#/components/schemas/Kind" }
        replyTo: { $ref: "#/components/schemas/MessageId" }
        removedBy: { type: string, description: "In a `delete` that the server has made: the user who removed the message, or `*` for the backend." }
        expires: { $ref: "#/components/schemas/Number64", description: "In a mailbox: the end of the sender's `ttl`, in the form of `time`." }
        firstDevice: { type: integer, minimum: 2, description: "In a direct message from device 0, if the sender's name has had an earlier owner: this owner's first device." }
        lifetime: { $ref: "#/components/schemas/Lifetime" }
        mentions: { type: array, maxItems: 64, items: { type: string }, description: "User ids, or `*key` if the message has passed the hook or the rules only as a key, or `*restricted` if it is encrypted and its sender may only react and delete." }
        payload: { $ref: "#/components/schemas/Bytes", description: "This device's own payload, if the sender gave one per device." }
    Receipt:
      type: object
      required: [seq, conversation, by]
      description: Watermarks of order; 0 if omitted. They never decrease.
      properties:
        seq: { $ref: "#/components/schemas/Number64" }
        conversation: { $ref: "#/components/schemas/Conversation" }
        by:
          description: A user, or the id of a group for all of its other members.
          oneOf: [{ $ref: "#/components/schemas/UserId" }, { $ref: "#/components/schemas/GroupId" }]
        deliveredUpTo: { $ref: "#/components/schemas/Number64" }
        readUpTo: { $ref: "#/components/schemas/Number64" }
        undelivered:
          type: array
          description: Ranges of order, both ends included, that expired before any device acked them.
          items:
            type: object
            properties:
              first: { $ref: "#/components/schemas/Number64" }
              last: { $ref: "#/components/schemas/Number64" }
    ListedReceipt:
      type: object
      required: [deliveredUpTo, readUpTo]
      description: With `details`, the last receipt for the user's own messages. Absent if there was none.
      properties:
        deliveredUpTo: { type: string, format: uint64 }
        readUpTo: { type: string, format: uint64 }
        undelivered:
          type: array
          items:
            title: OrderRange
            type: object
            required: [first, last]
            properties:
              first: { type: string, format: uint64 }
              last: { type: string, format: uint64 }
    DeviceEvent:
      type: object
      required: [seq]
      properties:
        seq: { $ref: "#/components/schemas/Number64" }
        linked:
          type: array
          items:
            type: object
            properties:
              device: { $ref: "#/components/schemas/DeviceId" }
              name: { type: string }
              linkedAt: { type: string, format: date-time }
        unlinked: { type: array, items: { $ref: "#/components/schemas/DeviceId" } }
        prekeysLow: { type: array, items: { $ref: "#/components/schemas/DeviceId" }, description: These devices should upload more one-time prekeys. }
        certificateReplaced: { type: array, items: { $ref: "#/components/schemas/DeviceId" }, description: The certificates of these devices were replaced by others. }
    StatusId: { type: string, pattern: "^s_[A-Za-z0-9_-]{12,96}$", description: Made by the server; other values are refused. }
    StatusPost:
      type: object
      required: [id, user, kind, payload, time, expiresAt]
      properties:
        id: { $ref: "#/components/schemas/StatusId" }
        user: { $ref: "#/components/schemas/UserId" }
        kind: { $ref: "#/components/schemas/Kind" }
        payload: { $ref: "#/components/schemas/Bytes" }
        time: { $ref: "#/components/schemas/Number64" }
        expiresAt: { type: string, format: date-time }
    GroupDescription: { type: string, maxLength: 2048, format: max-2048-bytes }
    GroupIcon: { type: string, maxLength: 256, format: max-256-bytes, description: "Any text. A media id must exist, and then does not expire." }
    Who: { type: string, enum: [EVERYONE, ADMINS], description: "`ADMINS` includes the owner. A new group has `EVERYONE`, but `whoMayAdd` is `ADMINS` if a backend creates it." }
    GroupBans:
      type: object
      required: [users]
      properties:
        users: { type: array, items: { $ref: "#/components/schemas/UserId" } }
    GroupInvites:
      type: object
      required: [invites]
      properties:
        invites:
          type: array
          items:
            title: GroupInvite
            type: object
            required: [id, by, expiresAt]
            properties:
              id: { type: string, description: Revokes the invitation. Nobody can join with it. }
              by: { type: string, description: Its author. Empty for the server API. }
              expiresAt: { type: string, format: date-time }
    GroupPreview:
      type: object
      required: [group, type, name, description, icon, memberCount, by, member]
      properties:
        group: { type: string }
        type: { type: string, enum: [GROUP, CHANNEL] }
        name: { type: string }
        description: { type: string }
        icon: { type: string, description: "If it is a media id, you can download it." }
        memberCount: { type: integer }
        by: { type: string, description: "Who invites. Empty for the server API, and if a member gives an invalid code." }
        member: { type: boolean, description: You have joined already. }
    Role: { type: string, enum: [OWNER, ADMIN, MEMBER] }
    Encrypted:
      type: boolean
      description: Tells clients to encrypt; the server still accepts plaintext. It never returns to false. True is refused for a channel.
    Data:
      type: object
      additionalProperties: true
      description: An application's own JSON, at most 4 KiB and 16 levels deep. It is replaced as a whole, and `{}` removes it.

    Mentions: { type: array, maxItems: 64, items: { $ref: "#/components/schemas/UserId" }, description: Members who are notified even if they have muted the group. }

    SendMedia: { type: array, maxItems: 32, items: { $ref: "#/components/schemas/MediaId" }, description: The files that the payload points to. }

    SendTimer:
      description: The seconds of the disappearing timer that an encrypted payload sets, for the group's `timers`. It is ignored without `epoch`.
      type: integer
      format: int64
      minimum: 0
      maximum: 4294967295
    Lifetime:
      description: The chat's disappearing timer when the server accepted a plaintext message. Absent if the chat never had one, and in the history.
      type: object
      required: [time]
      additionalProperties: false
      properties:
        seconds: { type: integer, minimum: 1, description: Absent if the timer was turned off. }
        time: { $ref: "#/components/schemas/Number64", description: The time of the message that set the timer. }
    Timers:
      description: The last 16 changes of the disappearing timer, oldest first.
      type: array
      items:
        title: TimerChange
        type: object
        required: [seconds, time]
        additionalProperties: false
        properties:
          seconds: { type: integer, minimum: 0, description: 0 turns the timer off. }
          time: { $ref: "#/components/schemas/Number64", description: The time of the message that set it. }
    SendEpoch:
      description: The group's `epoch` as the sender knows it; 0 checks nothing. It is refused for a user or a channel.
      oneOf:
        - { type: string, pattern: "^(0|[1-9][0-9]{0,19})$", format: uint64 }
        - { type: integer, minimum: 0, maximum: 18446744073709551615 }
    Member:
      type: object
      required: [user, role]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        role: { $ref: "#/components/schemas/Role" }
        epoch: { $ref: "#/components/schemas/Number64", description: "The group's epoch when this member joined, or when its devices or keys may last have changed. Absent unless the group is encrypted." }
    Group: { allOf: [{ $ref: "#/components/schemas/GroupWithoutRole" }, { required: [role] }] }
    PastVisible:
      type: boolean
      description: Whether members may read the history from before they joined. It is false by default, and then left out.
    GroupWithoutRole:
      title: Group
      type: object
      required: [group, name, description, icon, type, whoMaySend, whoMayAdd, memberCount, order]
      properties:
        group: { $ref: "#/components/schemas/GroupId" }
        name: { $ref: "#/components/schemas/Name" }
        description: { $ref: "#/components/schemas/GroupDescription" }
        icon: { $ref: "#/components/schemas/GroupIcon" }
        type: { type: string, enum: [GROUP, CHANNEL] }
        whoMaySend: { $ref: "#/components/schemas/Who" }
        whoMayAdd: { $ref: "#/components/schemas/Who" }
        pastVisible: { $ref: "#/components/schemas/PastVisible" }
        data: { $ref: "#/components/schemas/Data" }
        key: { type: string, description: "The application's key. Only for a backend." }
        closed: { type: boolean, description: "Set once a backend has closed the group. A change then gets 409 with the reason `group_closed`, except a backend's removal of a member." }
        memberCount: { type: integer, minimum: 0, description: Only a closed group can have none. }
        order: { $ref: "#/components/schemas/Number64", description: The order of the last message or event. }
        encrypted: { $ref: "#/components/schemas/Encrypted", description: Absent where `epoch` is. }
        epoch: { $ref: "#/components/schemas/Number64", description: "Rises when the members change and, in an encrypted group, when their devices or keys do. Absent for a channel." }
        adminCount: { type: integer, minimum: 1, description: "The admins of a channel besides its owner, if it has any. Only for the owner and a backend." }
        timers: { $ref: "#/components/schemas/Timers", description: Absent if there were none. }
        role: { $ref: "#/components/schemas/Role", description: Your own. A backend has none. }
        notAdded:
          type: array
          description: Only in the response to a creation, also a repeated one. The requested users who are not members.
          items: { $ref: "#/components/schemas/NotAdded" }
    NotAdded:
      type: object
      required: [user]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        code:
          type: string
          enum: [not_found, permission_denied, failed_precondition, rate_limited]
          description: The error that adding the user would get. A repeated call has it only for a group key, if the user still cannot be added.
        reason: { type: string, examples: [too_many_groups, privacy, start_chats, strangers] }
    GroupSettings:
      type: object
      description: All settings of a group. An empty text is omitted.
      required: [whoMaySend, whoMayAdd]
      properties:
        name: { $ref: "#/components/schemas/Name" }
        description: { $ref: "#/components/schemas/GroupDescription" }
        icon: { $ref: "#/components/schemas/GroupIcon" }
        whoMaySend: { $ref: "#/components/schemas/Who" }
        whoMayAdd: { $ref: "#/components/schemas/Who" }
        dataJson: { type: string, description: "The group's `data` as JSON text." }
        pastVisible: { $ref: "#/components/schemas/PastVisible" }
        members: { type: array, items: { $ref: "#/components/schemas/Member" }, description: Only in `created`. }
    GroupEvent:
      type: object
      description: A change of a group. It has one of `created`, `added`, `removed`, `roleChanged`, `updated` and `deleted`.
      required: [group, time]
      properties: &groupEvent
        channel: { type: boolean, description: "Set for a channel. Its events in a mailbox concern that user only, and are the only ones without `order`." }
        seq: { $ref: "#/components/schemas/Number64" }
        group: { $ref: "#/components/schemas/GroupId" }
        order: { $ref: "#/components/schemas/Number64" }
        time: { $ref: "#/components/schemas/Number64" }
        by: { $ref: "#/components/schemas/UserId", description: Who made the change. Omitted when a backend made it or the server chose a new owner. }
        created: { $ref: "#/components/schemas/GroupSettings" }
        added:
          title: MembersAdded
          type: object
          properties:
            users: { type: array, items: { $ref: "#/components/schemas/UserId" } }
            roles: { type: object, additionalProperties: { $ref: "#/components/schemas/Role" }, description: "By user, for roles other than `MEMBER`." }
        removed:
          title: MembersRemoved
          type: object
          properties:
            users: { type: array, items: { $ref: "#/components/schemas/UserId" } }
        roleChanged:
          title: RolesChanged
          type: object
          properties:
            members: { type: array, items: { $ref: "#/components/schemas/Member" } }
        updated: { $ref: "#/components/schemas/GroupSettings" }
        deleted: { type: object }
        closed: { type: boolean, description: "Set beside `deleted` if the group was closed, and can still be read." }
    WebhookEvent:
      description: The body of a webhook's request (docs/reference/webhooks.md), or of the before-send hook's.
      type: object
      required: [type, timestamp, data]
      properties:
        timestamp: { type: string, format: date-time }
      oneOf:
        - properties: { type: { type: string, enum: [message.accepted, message.sending] }, data: { $ref: "#/components/schemas/WebhookMessage" } }
        - properties: { type: { type: string, enum: [message.delivered, message.read] }, data: { $ref: "#/components/schemas/WebhookReceipt" } }
        - properties: { type: { type: string, enum: [user.created, user.deleted, user.online, user.offline] }, data: { $ref: "#/components/schemas/WebhookUser" } }
        - properties: { type: { type: string, enum: [device.linked, device.unlinked] }, data: { $ref: "#/components/schemas/WebhookDevice" } }
        - properties: { type: { type: string, enum: [group.changed] }, data: { $ref: "#/components/schemas/WebhookGroupChange" } }
        - properties: { type: { type: string, enum: [report.created] }, data: { $ref: "#/components/schemas/Report" } }
    WebhookSender:
      type: object
      required: [user]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        device: { type: integer, description: 0 is the server API. Absent in a receipt. }
    WebhookRecipient:
      type: object
      description: It has one of its fields.
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        group: { $ref: "#/components/schemas/GroupId" }
        status: { type: boolean, description: "A status post, which only the before-send hook gets." }
    WebhookMessage:
      type: object
      required: [id, from, to, order, time, kind, payload]
      properties:
        id: { type: string, description: Empty for a status post. }
        from: { $ref: "#/components/schemas/WebhookSender" }
        to: { $ref: "#/components/schemas/WebhookRecipient" }
        order: { $ref: "#/components/schemas/Number64" }
        time: { $ref: "#/components/schemas/Number64" }
        kind: { $ref: "#/components/schemas/Kind" }
        payload: { $ref: "#/components/schemas/Bytes" }
        payloads:
          type: array
          description: Each replaces `payload` for one device.
          items:
            title: WebhookPayload
            type: object
            required: [user, device, payload]
            properties:
              user: { $ref: "#/components/schemas/UserId" }
              device: { $ref: "#/components/schemas/DeviceId" }
              payload: { $ref: "#/components/schemas/Bytes" }
        replyTo: { $ref: "#/components/schemas/MessageId" }
        media: { $ref: "#/components/schemas/SendMedia" }
        mentions: { type: array, maxItems: 64, items: { type: string }, description: "User ids, or `*key` if the message has passed the hook or the rules only as a key, or `*restricted` if it is encrypted and its sender may only react and delete." }
        removedBy: { type: string }
    WebhookReceipt:
      type: object
      description: Covers the messages of `from` up to `order`, except the `undelivered` ones.
      required: [from, to, order]
      properties:
        from: { $ref: "#/components/schemas/WebhookSender" }
        to: { $ref: "#/components/schemas/WebhookRecipient" }
        order: { $ref: "#/components/schemas/Number64" }
        undelivered:
          type: array
          items:
            title: OrderRange
            type: object
            required: [first, last]
            properties:
              first: { $ref: "#/components/schemas/Number64" }
              last: { $ref: "#/components/schemas/Number64" }
    WebhookUser:
      type: object
      required: [user]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        name: { type: string }
    WebhookDevice:
      type: object
      required: [user, device]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        device: { $ref: "#/components/schemas/DeviceId" }
        deviceName: { type: string }
    WebhookGroupChange:
      type: object
      description: As `GroupEvent`, but a channel's deletion and its changes of members have no `time`.
      required: [group]
      properties: *groupEvent
    MediaId: { type: string, pattern: "^m_[a-z2-7]{48}$" }
    VaultVersion: { type: string, pattern: "^[1-9][0-9]{0,19}$", format: uint64, description: "Never repeats for an account, even after a deletion or a restore." }
    MediaType: { type: string, enum: [image, video, audio, document], default: document }
    Purge:
      type: object
      additionalProperties: false
      required: [state, removed]
      properties:
        state: { type: string, enum: [RUNNING, DONE] }
        removed: { type: integer, minimum: 0, description: "Messages, reactions, status posts and files so far. After a crash it may be too low." }
        warning: { type: string, description: "Present if an earlier account had this id, because its messages stay." }
    FileName: { type: string, pattern: '^[^\x00-\x1f\x7f-\x9f]*$', description: Without control characters. It is shortened to 255 bytes and keeps its extension. }
    Sha256: { type: string, pattern: "^[0-9A-Fa-f]{64}$" }
    Media:
      type: object
      required: [id, sha256, size, type, contentType, expiresAt]
      properties:
        id: { $ref: "#/components/schemas/MediaId" }
        sha256: { $ref: "#/components/schemas/Sha256" }
        size: { $ref: "#/components/schemas/Number64" }
        type: { $ref: "#/components/schemas/MediaType" }
        name: { type: string }
        contentType: { type: string }
        expiresAt: { type: string, format: date-time }
    Problem:
      type: object
      description: RFC 9457, with the protocol's error fields.
      required: [type, title, status, code, retryable]
      properties:
        type: { type: string }
        title: { type: string }
        status: { type: integer }
        detail: { type: string, description: For people; names the field at fault. }
        code:
          type: string
          description: The list may grow; treat an unknown one by `retryable`.
          enum: [invalid_argument, unauthenticated, permission_denied, not_found, already_exists, failed_precondition, payload_too_large, mailbox_full, rate_limited, unavailable, internal]
        reason:
          type: string
          description: Narrows the code.
          examples: [unknown_field, token_expired, device_unlinked, device_lost, other_server, banned, invite_required, registration_closed, registration_refused, refused, unchecked, outside_issuer, no_device, wrong_password, too_many_devices, devices_mismatch, members_changed, outcome_unknown, shard_moved, sender_share, own_copies, too_many_members, too_many_groups, group_closed, identity_changed, too_many_prekeys, too_many_lookups, too_many_uploads, media_quota, disk_full, file_lost, overloaded, vault_changed, vault_full]
        retryable: { type: boolean }
        retryAfterMs: { type: integer }
        missing: { type: array, items: { $ref: "#/components/schemas/Device" } }
        extra: { type: array, items: { $ref: "#/components/schemas/Device" } }
        devices:
          type: array
          description: The linked devices, with `too_many_devices`.
          items:
            title: LinkedDevice
            type: object
            required: [device, linkedAt, lastSeen]
            properties:
              device: { $ref: "#/components/schemas/DeviceId" }
              name: { type: string }
              linkedAt: { type: string, format: date-time }
              lastSeen: { type: string, format: date-time }

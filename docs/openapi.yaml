openapi: 3.1.0
info:
  title: Rookery
  version: "1"
  summary: The REST API of a Rookery node.
  description: |
    The REST API manages accounts, devices, tokens, profiles, blocks, groups and media. It also lets a client send and receive messages
    without a WebSocket. docs/protocol.md describes the WebSocket protocol, which uses the same port and the same schema.

    The descriptions use the following terms:

    - A **device** is one logged-in client of a user. Logging in *links* a device to the account, and logging out *unlinks* the device. The server *evicts*
      a device by unlinking it automatically, for example because the device is inactive.
    - A **mailbox** is a user's queue of **entries**: messages, receipts and events. A device acknowledges (*acks*) the entries that it has stored.
    - **`seq`** is the sequence number of an entry in a mailbox. **`order`** is the sequence number of a message in a conversation. **`time`** is the time
      at which the server accepted a message. `time >> 16` gives Unix milliseconds.
    - A **frame** is one message of the WebSocket protocol. Several REST calls take or return the JSON form of a frame.
    - A **backend** is your application's own server. It uses an API key to call the **server API**, whose paths begin with `/v1/server`.
    - An **issuer token** is a token from an external identity provider.
    - A group's **log** is the sequence of its messages and events. A **channel** is a group in which admins post to subscribers.
    - The **history** holds the messages that the server keeps after delivery if the `history` setting is enabled.
    - The **before-send hook** is an HTTP request that the server sends to your backend before it stores a message. The backend allows, refuses or
      rewrites the message. See docs/developers/before-send.md.
    - The **`users-cannot`** setting forbids certain actions for all users. See docs/reference/moderation.md.

    Requests and responses follow these rules:

    - Except for files, every body is JSON with `Content-Type: application/json`. The server enforces that header only for requests from browsers.
    - A JSON body can be at most 64 KiB in size and 32 levels deep. The size limit is 512 KiB for sending a message, creating a group,
      posting a status, looking up users and uploading prekeys.
    - The server refuses a request if a field is unknown, is repeated, has the wrong type or is not valid UTF-8. The error identifies the field,
      and the request has no effect.
    - If a call deletes, removes or bans something, the server also refuses any unexpected parameter or body. An empty object, `{}`, is treated as no body.
    - 64-bit numbers, such as `seq`, `order` and `time`, are encoded as JSON strings. Requests may also use JSON numbers. In the schemas, these fields have
      the format `uint64`.
    - A field that is `null` is treated as omitted.
    - The server also accepts the other forms of protobuf's JSON mapping, such as a number in place of an enum's name. Use the forms documented here.
    - Clients must ignore unknown fields in responses.
    - String lengths are measured in bytes of UTF-8. JSON Schema cannot express a limit in bytes, so the schemas give these limits as the formats
      `max-N-bytes` and `M-to-N-bytes`.
    - Every path that supports GET also supports HEAD, which returns the same headers.
    - The server responds within 5 s of receiving the last byte of the request. For a long poll, the 5 s start when the `wait` period ends.
      Storing a file can take longer.

    Errors are reported as follows:

    - Every error has an `application/problem+json` body. To handle an error, check its `code` first, and then its `reason`.
    - 429 and 503 responses have a `Retry-After` header. 401 responses have a `WWW-Authenticate` header.
    - Each call lists its expected responses. Any call can also return other errors, which the OpenAPI file lists as `default`.
      An example is 500 `internal`, which indicates a bug in the server.
    - An unknown path returns 404. An unsupported method returns 405 with an `Allow` header.
    - If a request is not valid HTTP, the server returns 400, 417 or 431 without a JSON body, and closes the connection. For example, this happens if the
      request line is malformed, or if the headers are larger than 16 KiB.
    - A call or option that was added in a new version returns 409 `failed_precondition` until the operator has finished the upgrade.
      See docs/upgrading.md.
    - After a 503 with the reason `outcome_unknown`, the request may or may not have taken effect. It is always safe to resend a message with the same id.
      Before you retry any other call, check whether it took effect.

    The following rate limits apply by default:

    - Each device can make 64 requests per second, with a burst of 512. Expensive calls count as several requests towards this limit.
    - These calls count as 8 requests each:
      changing a profile, a block, a group, a mute, the push target or the device's own keys; renaming or unlinking a device; getting a token;
      posting a status; dismissing or removing messages; clearing or searching the history; renewing a file; filing a report; exporting the account;
      and reading, writing or deleting the vault.
    - These calls count as 4 requests each:
      listing a group's members, bans, messages or receipts; listing conversations; listing the members who have left a group since a message was sent;
      searching for users; and listing uploads.
    - A call that handles many users or groups counts as one extra request for every 4 of them. Examples are creating a group, adding members,
      listing groups, looking up users and fetching keys.
    - Four calls count as more requests when they handle a lot of data: searching the history, removing a message, listing conversations and updating the
      vault. See each call's description.
    - Registrations, and other calls that take a password, are also limited to 5 per second, with a burst of 50. This limit applies to each user, and to each
      client address (for IPv6, to each /64 network).
    - The server may delay a rate-limit error by up to 250 ms.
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
    description: docs/reference/contacts.md explains who can see a status post.
  - name: conversations
    description: docs/reference/conversations.md explains which conversations are listed, and how unread messages are counted.
  - name: keys
    description: docs/reference/prekeys.md explains the key directory, in which devices publish their public keys for end-to-end encryption.
  - name: groups
    description: |
      docs/reference/groups.md explains roles, events and receipts.
  - name: media
    description: docs/reference/media.md explains signed links, limits, and how long files are stored.
  - name: vault
    description: The vault is an account's encrypted backup. docs/reference/media.md explains what the vault stores.
  - name: uploads
    description: >-
      These calls implement resumable uploads with the tus 1.0 protocol. Responses have a `Tus-Resumable` header. If a client cannot send PATCH or
      DELETE, it can send a POST to the upload's URL with the `X-HTTP-Method-Override` header.
  - name: server
    description: >-
      These calls are for an application's backend, and require an API key. See docs/developers/backend.md. By default, each key can make 5,000
      requests per second on each node.
  - name: push
    description: docs/reference/push.md explains when a device receives a push notification.
  - { name: users }
  - { name: node }

paths:
  /v1/users:
    get:
      tags: [contacts]
      operationId: searchUsers
      summary: Search the user directory
      description: The call returns 409 unless the `directory` setting is enabled.
      parameters:
        - { name: q, in: query, required: true, description: "The query: 1 to 16 words, at most 1,024 bytes in total. Each word must be a prefix of a word in the user's id or name.", schema: { type: string } }
      responses:
        "200":
          description: The first 20 matching users, sorted by id.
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
        "403": { description: "The `users-cannot` setting forbids this action.", $ref: "#/components/responses/PermissionDenied" }
        "409": { $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [accounts]
      operationId: register
      summary: Register a user
      description: |
        The user ids `.` and `..` cannot be registered. When the user logs in later, the id is matched case-insensitively.

        If a registration webhook is configured, the server calls that webhook, which decides whether to accept the registration. The webhook receives the
        user id, the name, the client's address and `proof`, but never the password. If the client retries the request, the webhook may be called again. A
        503 response means that no user was registered.

        If the server uses an external identity provider, registration is disabled, and the user's first login (`POST /v1/devices`) creates the account.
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
                invite: { type: string, description: An invitation code or link. Required if registration is by invitation only. }
                proof: { type: string, maxLength: 4096, format: max-4096-bytes, description: "A value that the server passes to the registration webhook, such as a verification code. The operator decides what is required." }
            example: { user: alice, name: Alice, password: correct horse }
      responses:
        "201":
          description: The user is registered. The account has no linked device yet.
          content:
            application/json:
              schema:
                type: object
                required: [user]
                properties: { user: { $ref: "#/components/schemas/UserId" } }
              example: { user: alice }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "403": { description: "The reason is `registration_closed`, `invite_required`, `registration_refused` or `outside_issuer`. With `registration_refused`, `detail` contains the operator's message.", $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "`already_exists`: the id is already registered. The comparison ignores case.", $ref: "#/components/responses/Conflict" }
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
      summary: Get a user's profile
      responses:
        "200":
          description: >-
            The profile. Fields that are empty or hidden from you are omitted. Only your own profile includes `privacy`. If the `users-cannot` setting
            includes `look-up`, you can read only the profiles of *known users*, such as your chat partners and the members of your groups (see
            docs/reference/moderation.md). If you know a user only as the author of a message, that user's profile has only `name`, `picture` and `bot`.
          content: { application/json: { schema: { $ref: "#/components/schemas/Profile" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The `users-cannot` setting forbids this action.", $ref: "#/components/responses/PermissionDenied" }
        "404": { $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    patch:
      tags: [users]
      operationId: patchProfile
      summary: Update your profile
      description: Fields that you omit keep their current values. The same applies to the fields inside `privacy`.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: { $ref: "#/components/schemas/Name" }
                picture: { type: string, maxLength: 256, format: max-256-bytes, description: An opaque id that identifies the picture. }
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
        "409": { description: "At most 256 users and groups can use the same `picture`, and this picture has reached that limit.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [accounts]
      operationId: deleteAccount
      summary: Delete your account
      description: |
        Unlinks all of your devices, closes their sessions and deletes their queued messages.

        The request must include your password. If the server uses an external identity provider, include your issuer token instead. The issuer token must
        not specify a device. If the token has an `auth_time` claim, that time must be within the last 10 minutes.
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
        "204": { description: The account is deleted. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You tried to delete another user's account, or the error has the reason `wrong_password` or `outside_issuer`. The reason is also `wrong_password` if the issuer token is wrong, or if its `auth_time` is too old.", $ref: "#/components/responses/PermissionDenied" }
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
      description: Your devices remain linked and their tokens remain valid, unless you set `logoutOthers`.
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
                logoutOthers: { type: boolean, description: "Unlinks all of your other devices, including devices that the server has evicted. Their sessions are closed before the call returns." }
      responses:
        "204": { description: The password is changed. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You tried to change another user's password, or the error has the reason `wrong_password` or `outside_issuer`.", $ref: "#/components/responses/PermissionDenied" }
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
      description: >-
        The users are sorted by id. To get the next page, set `after` to the response's `next`, and continue until `end` is true. A page can be short
        or empty even if more pages follow.
      parameters:
        - name: after
          in: query
          description: Returns only users whose id sorts after this value.
          allowEmptyValue: true
          schema: { type: string, pattern: "^([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)?$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
      responses:
        "200":
          description: One page of results.
          content:
            application/json:
              schema:
                type: object
                required: [users, next, end]
                properties:
                  users: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                  next: { type: string, description: Pass this value as `after` to get the next page. }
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
      description: >-
        The server drops the messages that the blocked user sends to you. That user still gets the usual `sent` confirmation for each message. The blocked
        user sees your profile as if your privacy settings were `NOBODY`, and cannot see your `picture` or `about`. The block is removed if the blocked
        user's account is deleted.
      responses:
        "204": { description: "The user is blocked." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "`failed_precondition`: you have reached the limit of 4,096 blocked users.", $ref: "#/components/responses/Conflict" }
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
      summary: Log in and link a new device
      description: >-
        Pass `user` and `password` in the body. If the server uses an external identity provider, pass an issuer token as the bearer token instead.
        The issuer token must not specify a device. With an issuer token, `user` is optional, and the first login creates the account.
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
                deviceName: { type: string, maxLength: 64, format: max-64-bytes, description: The name to show in the user's device list. }
                backlog: { type: boolean, description: The server ignores this field. }
                encryptedBacklog: { type: boolean, description: The server ignores this field. }
                replaceOldest: { type: boolean, description: "If the user already has the maximum number of devices, unlinks the least recently seen device." }
              dependentRequired:
                password: [user]
            example: { user: alice, password: correct horse, deviceName: phone }
      responses:
        "201":
          description: The new device, with its first token and its refresh token. Log in only once on each device, and renew the token after that.
          content: { application/json: { schema: { $ref: "#/components/schemas/Token" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { description: "The user id, the password or the issuer token is wrong.", $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "With the reason `outside_issuer`, password login is disabled. If there is no reason, `user` does not match the issuer token.", $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "The reason is `too_many_devices`. Unlink one of the devices that the error lists in `devices`, or set `replaceOldest`.", $ref: "#/components/responses/Conflict" }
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
                        lastSeen: { type: string, format: date-time, description: "The time at which the device was last used." }
                        current: { type: boolean, description: True for the calling device. }
                  firstDevice:
                    type: integer
                    minimum: 1
                    description: The lowest device id that can belong to this account. Any lower device id belonged to an earlier, deleted account with the same user id.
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
        "204": { description: The device is renamed. }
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
      description: |
        To log out, a device unlinks itself. The call returns after the device's tokens are revoked, its sessions are closed, and the server has recorded
        the removal in each of your groups.

        After an `outcome_unknown` error, retry the call. If the retry returns 404, the device is unlinked. If the device was unlinking itself, a 401 on
        the retry also means that the device is unlinked.
      responses:
        "204": { description: The device is unlinked. }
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
        An evicted device is a device that the server has unlinked, either because it was inactive or because a login set `replaceOldest`. An evicted
        device normally gets the error reason `device_lost`, and keeps its chats. After this call, your evicted devices get the reason `device_unlinked`,
        which tells them to erase their chats.
      responses:
        "204": { description: "The call succeeded. This status is also returned if you have no evicted devices." }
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
        Authenticate in one of three ways:

        - Send a valid token, and no body.
        - Send only `refreshToken`.
        - Send `user`, `device` and `password`, and no token.

        If the server uses an external identity provider, send an issuer token and `device` instead of the password. The issuer token must not specify
        a device.
      parameters:
        - name: serverId
          in: query
          description: >-
            The `serverId` that was returned with the device's last token. If authentication fails and this id does not match the server's id, the 401
            response has the reason `other_server`.
          schema: { type: string }
        - name: reportLost
          in: query
          description: >-
            Asks the server to report a lost device with the reason `device_lost` in the 401 response. A device is lost if the server evicted it, or if the
            server was restored from a backup that lacks the device. With this parameter, send `refreshToken` in the body, and the device's last token in
            `Authorization`.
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
                refreshToken: { type: string, description: The refresh token that the login returned. It is valid for as long as the device is linked. }
              dependentRequired:
                user: [device]
                password: [user, device]
      responses:
        "201":
          description: The new token. The previous token remains valid until it expires.
          content: { application/json: { schema: { $ref: "#/components/schemas/Token" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "With the reason `outside_issuer`, password login is disabled. If there is no reason, `user` does not match the issuer token.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/issuer/tokens:
    post:
      tags: [accounts]
      operationId: redeemCode
      summary: Exchange the web app's authorization code for the identity provider's tokens
      description: |
        The node sends the authorization code to the provider's token endpoint. The node identifies itself with the `issuer-client-id` setting, and
        with the client secret if one is configured. The call supports only the authorization code grant, and never returns a refresh token.

        Each call counts as a login attempt towards the rate limit of the client's address. A node runs at most 32 exchanges concurrently, and each
        exchange times out after 10 s.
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
                codeVerifier: { type: string, pattern: "^[A-Za-z0-9._~-]{43,128}$", description: The PKCE code verifier. }
                redirectUri: { type: string, minLength: 1, maxLength: 2048, format: max-2048-bytes, description: The redirect URI that was used in the authorization request. }
      responses:
        "200":
          description: The provider's tokens. Pass one of them as the issuer token to `POST /v1/devices`, which verifies the token.
          content:
            application/json:
              schema:
                type: object
                required: [idToken]
                properties:
                  idToken: { type: string }
                  accessToken: { type: string }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "403": { description: The identity provider rejected the authorization code or the OAuth client., $ref: "#/components/responses/PermissionDenied" }
        "404": { description: This node does not serve a web app that logs in through an identity provider., $ref: "#/components/responses/NotFound" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/messages:
    post:
      tags: [messages]
      operationId: send
      summary: Send a message
      description: >-
        The body has the same fields as the WebSocket `send` frame. Pass the message id in the body or in the `Idempotency-Key` header. A second request
        with the same id does not send a second message, so the call is safe to retry. To keep the messages of a conversation in order, wait for each
        response before you send the next message.
      parameters:
        - name: Idempotency-Key
          in: header
          required: false
          description: The message id, optionally in double quotes. If the body also has an `id`, the two must be equal.
          schema: { $ref: "#/components/schemas/MessageId" }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Send" }
            example: { id: 01935b3e-6f2c-7a4e-9d1b-2c3d4e5f6a7b, to: { user: bob }, kind: TEXT, payload: aGVsbG8= }
      responses:
        "200":
          description: The message is stored on disk. `duplicate` is true if the server had already accepted this message.
          content: { application/json: { schema: { $ref: "#/components/schemas/Sent" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member of the group, only admins may send to the group, or the `users-cannot` setting forbids the message.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "409": { description: "With the reason `devices_mismatch`, the devices in `payloads` are not the devices that are currently linked. The error lists the differences in `missing` and `extra`. With the reason `members_changed`, `epoch` is not the group's current epoch.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        "507": { description: "The recipient's mailbox is full, or this sender's messages already fill 25% of that mailbox, which is the limit for one sender.", $ref: "#/components/responses/MailboxFull" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [messages]
      operationId: listMessages
      summary: List the entries queued for this device
      description: |
        Returns the frames that the WebSocket would deliver, including receipts and events. The entries are sorted by `seq`, and start after this
        device's last ack. Listing does not remove entries from the mailbox. To remove them, ack them.

        To get the next page, set `after` to the response's `next`, and continue until `end` is true. If you use a filter, a page can be empty even if
        more pages follow.
      parameters:
        - name: after
          in: query
          description: Returns only entries whose `seq` is greater than this value.
          schema: { type: string, pattern: "^[0-9]+$", format: uint64 }
        - name: limit
          in: query
          description: The maximum number of entries to examine. A page can contain fewer entries, because of filters or the limit on page size.
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
        - name: conversation
          in: query
          description: >-
            Returns only the messages, receipts and group events of this conversation, such as `bob`, `user:bob` or `group:g_...`. You do not need to
            escape a plus sign: URL decoding turns it into a space, and the server turns the space back into a plus sign.
          schema:
            type: string
            pattern: "^(user:)?([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)$|^group:g_[A-Za-z0-9+_.@ -]{1,62}$"
        - name: id
          in: query
          description: Returns only the message with this id.
          schema: { $ref: "#/components/schemas/MessageId" }
        - name: wait
          in: query
          description: >-
            Enables long polling. If no entry beyond `after` matches the filters, the request waits up to this long for one. The maximum is 60 s. If
            the wait times out, the response is an empty page. A device can have at most 4 long polls open.
          schema: { type: string, pattern: "^(0|([0-9]+(\\.[0-9]+)?(ms|s|m|h))+)$", format: duration-up-to-60s }
          example: 30s
        - name: ephemeral
          in: query
          description: >-
            Also returns `typing` and `signal` frames, which follow the entries in the page. Each of these frames is returned at most once, and its arrival
            ends a long poll. Between two requests that set `ephemeral`, the server buffers the last 64 of these frames for 10 s.
          schema: { type: boolean, default: false }
      responses:
        "200":
          description: One page of results.
          content:
            application/json:
              schema:
                type: object
                required: [messages, next, end]
                properties:
                  messages: { type: array, items: { $ref: "#/components/schemas/Frame" } }
                  next: { $ref: "#/components/schemas/Number64", description: Pass this value as `after` to get the next page. }
                  end: { type: boolean, description: True if no more entries are stored. }
                  skipped: { $ref: "#/components/schemas/Number64", description: "The number of entries that the server dropped from the full mailbox before this device fetched them. Absent if there are none. Later responses repeat this count until you ack up to this page's `next`, or pass that `next` as `after`." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/events:
    get:
      tags: [messages]
      operationId: listen
      summary: Receive the WebSocket's frames as server-sent events
      description: |
        Opens a session for this device. A device can have only one session. If the device opens another WebSocket or event stream, the new session
        *displaces* (closes) this one. See docs/protocol.md.

        Each server frame is sent as one event. The `event` field is the frame's name, and `data` is the frame's JSON on one line. If the frame has a `seq`,
        that number is the event's `id`. Receiving an event does not ack it. To ack, call `POST /v1/messages/ack`.

        The server sends a comment line at every heartbeat interval. When the server closes a stream, it sends a final `close` event with a `code` and
        a `reason`.

        Standard EventSource clients do not reconnect after an error status. So if the `Accept` header includes `text/event-stream`, the server returns 200
        instead of 429 or 503. That response contains only a `retry` field and a `close` event with the code 1013.
      parameters:
        - name: Last-Event-ID
          in: header
          description: >-
            The `id` of the last event that the client stored. The stream resumes after that event or after the last ack, whichever is later. This header
            does not ack anything. When a newer session displaces a stream, the stream's last event has the id `displaced`. If you send that id, the server
            returns 204, which tells the client not to reconnect.
          schema: { type: string, pattern: "^([0-9]+|displaced)?$", format: uint64-or-displaced }
        - name: lastEventId
          in: query
          allowEmptyValue: true
          description: An alternative to the `Last-Event-ID` header, for EventSource polyfills. If the request has both, the server uses the higher event id.
          schema: { type: string, pattern: "^([0-9]+|displaced)?$", format: uint64-or-displaced }
        - { name: padding, in: query, allowEmptyValue: true, description: Some polyfills send this parameter. The server ignores it., schema: { type: string } }
        - name: heartbeat
          in: query
          description: The requested interval between heartbeat comments. The `welcome` frame reports the interval that the server actually uses.
          schema: { $ref: "#/components/schemas/Duration" }
      responses:
        "200":
          description: A stream of events, which continues until the session is closed.
          headers:
            X-Accel-Buffering:
              description: Tells proxies not to buffer the events.
              required: true
              schema: { type: string, enum: ["no"] }
          content: { text/event-stream: { schema: { type: string } } }
        "204": { description: "The client tried to resume a stream that another session of the same device has displaced." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { description: "The rate limit is exceeded, or this address has too many open streams.", $ref: "#/components/responses/RateLimited" }
        "503": { description: "The node is at capacity, or is shutting down.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/messages/ack:
    post:
      tags: [messages]
      operationId: ack
      summary: Acknowledge entries
      description: >-
        Acks are cumulative, so this call acknowledges every entry up to and including `seq`. The senders of the acknowledged messages get delivery
        receipts.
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
        "204": { description: The entries are acknowledged. }
        "400": { description: "`seq` is missing, is not a number, or is greater than the `seq` of the last entry. The request had no effect.", $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/messages/read:
    post:
      tags: [messages]
      operationId: markRead
      summary: Mark a conversation as read
      description: >-
        The body has the same fields as the WebSocket `read` frame. The sender and your other devices get a read receipt. Marking a message as read
        also marks it as delivered.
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
                  description: The `order` of the last message to mark as read. The value 0 marks no messages.
                  oneOf:
                    - { type: string, pattern: "^[1-9][0-9]{0,19}$", format: uint64 }
                    - { type: integer, minimum: 1, maximum: 18446744073709551615 }
                    - { type: string, pattern: "^0$", format: uint64 }
                    - { type: integer, minimum: 0, maximum: 0 }
            example: { conversation: { user: alice }, order: "1" }
      responses:
        "204": { description: "The read position is stored on disk." }
        "400": { description: "The request is invalid, or `order` is greater than the last `order` of the conversation.", $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member of the group.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/typing:
    post:
      tags: [messages]
      operationId: typing
      summary: Send a typing indicator
      description: >-
        The body has the same fields as the WebSocket `typing` frame, and the same rate limit applies. The server never stores a typing indicator. If the
        conversation is a group and the sender is not a member, the server drops the indicator.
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
                draft: { type: string, description: "A draft, which is the text of a message that is still being written. Send the complete text so far, at most 32 KiB. Set `id` to the id that the finished message will have." }
                knownDevice: { $ref: "#/components/schemas/DeviceId", description: "The id of a current or former device of the recipient. It identifies the account that you mean to reach. If that account was deleted and a new account has the same user id, the server drops the typing indicator." }
            example: { conversation: { user: bob }, "on": true }
      responses:
        "204": { description: "The request is accepted. This does not mean that any device received it." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The `users-cannot` setting forbids this action.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/signals:
    post:
      tags: [messages]
      operationId: signal
      summary: Send a signal to a user's connected devices
      description: >-
        Clients exchange signals to set up voice and video calls. The body has the same fields as the WebSocket `signalTo` frame, and the same rate limit
        applies. `bytes` can be at most 8 KiB. The server never stores a signal.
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
                wake: { type: boolean, description: "Marks the signal as an incoming call. Devices that would otherwise miss the signal get a push notification." }
            example: { to: { user: bob }, bytes: aGk= }
      responses:
        "204": { description: "The request is accepted. This does not mean that any device received it." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "`to` is a group, or the `users-cannot` setting forbids the signal.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/conversations:
    get:
      tags: [conversations]
      operationId: listConversations
      summary: List your direct chats and groups
      description: >-
        The most recently active conversation is listed first. For rate limiting, each page counts as up to 4 requests for every 256 conversations
        that you have. With `details`, the page counts as one extra request for every 4 items.
      parameters:
        - name: after
          in: query
          description: The `next` value from the previous page.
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
        Pass one of `before`, `after` and `around`, or omit all three to get the newest page. For a direct chat, the call returns 409 unless the
        `history` setting is enabled.

        A page ends when it reaches `limit` messages or 256 KiB. A page can be short or empty and still have a cursor to more messages.
      parameters:
        - { name: limit, in: query, description: The maximum number of messages in the page. Edits and reactions do not count towards this limit., schema: { type: integer, minimum: 1, maximum: 256, default: 50 } }
        - { name: before, in: query, description: The `before` cursor from another page. Returns older messages., schema: { type: string } }
        - { name: after, in: query, description: The `after` cursor from another page. Returns newer messages., schema: { type: string } }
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
        The call refuses every query parameter except `id`. It returns 204 even if no message has that `id`.

        In each group, a member can clear at most 1,024 individual messages. Further attempts return 409 until the member clears the whole
        conversation.
      parameters:
        - { name: id, in: query, description: Clears only the message with this id. Requires the `history` setting., schema: { $ref: "#/components/schemas/MessageId" } }
      responses:
        "204": { description: The history or the message is cleared. }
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
        The caller must be the message's author or an admin of the group. The call works whether or not history is enabled, and is safe to retry.

        The server queues a notice of each removal for delivery. If too many notices about one author's messages are still queued for a recipient or for the
        author's own devices, the call fails with `mailbox_full`. In a channel, the call returns 503 while 256 notices of earlier removals are waiting to be
        sent to former subscribers.

        In a group, the server scans the group's log for the message, and a long scan counts towards the rate limit. The first 16,384 entries are free, and
        each further 16,384 entries count as 32 requests. To find a reaction, the server may also scan the history. In the history, the first 2,048 messages
        are free, and each further 2,048 count as 4 requests.
      parameters:
        - name: editBy
          in: query
          description: >-
            For groups only. Use this parameter to remove an encrypted edit that does not tell the server which message it edits. Pass the user id of the
            member who sent the edit, and put the edit's own id in the path. The call removes only that edit.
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
      summary: List the members who have left a group since a message was sent
      description: >-
        Anyone who may remove the message can make this call, even after the message is removed. The SDKs use the list to send an encrypted deletion
        directly to each former member. For a channel, the list is always empty.
      responses:
        "200":
          description: >-
            The users who were members when the message was sent, and have left since. The list includes users who have rejoined, but omits deleted
            accounts.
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
      summary: Exclude deleted messages from the unread count
      description: >-
        Use this call for unread messages that were deleted or have disappeared. The call sends no receipt. It ignores any `order` that does not
        belong to an unread message.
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
        "204": { description: The messages no longer count as unread. }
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
      summary: List the changes to a conversation's disappearing-message timer
      description: >-
        The timer is set by a message in the conversation. A device or member that joins after that message does not receive it, and can use this call to get
        the timer. For a direct chat, the list includes only timers that were set by plaintext messages.
      responses:
        "200":
          description: The timer changes that the server knows about.
          content:
            application/json:
              schema:
                type: object
                required: [timers]
                properties:
                  timers: { $ref: "#/components/schemas/Timers" }
                  encryptedAt: { $ref: "#/components/schemas/Number64", description: "In a direct chat, the time of the first encrypted message after the listed changes. The server cannot see timer changes in encrypted messages, so the list may be out of date from that time on." }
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
      description: A muted conversation causes no push notifications on any of your devices, and is excluded from the badge count.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                until: { type: string, description: "The mute's expiry time, in RFC 3339 format. It must be in the future. If omitted, the mute never expires." }
            example: { until: "2999-01-01T00:00:00Z" }
      responses:
        "204": { description: "The conversation is muted." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member of the group.", $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "You have reached the limit of 4,096 muted conversations.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [conversations]
      operationId: unmute
      summary: Unmute a conversation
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
      summary: Get the public key for Web Push subscriptions
      responses:
        "200":
          description: The cluster's VAPID public key. The key never changes.
          content:
            application/json:
              schema:
                type: object
                required: [publicKey]
                properties:
                  publicKey: { type: string, pattern: "^[A-Za-z0-9_-]{87}$", description: Pass this value as `applicationServerKey` when the browser subscribes. }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/push:
    put:
      tags: [push]
      operationId: setPushTarget
      summary: Set this device's push target
      description: >-
        A push target is the Web Push subscription, APNs token or FCM token to which the server sends a device's notifications. The new target replaces
        this device's previous target. If another of your devices has the same push token, the server removes the push token from that device. The server
        also removes the push token from the devices of other accounts, unless `shared` is set.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              description: Set exactly one of `webPush`, `apns` and `fcm`. The other fields are optional.
              anyOf:
                - required: [webPush]
                - required: [apns]
                - required: [fcm]
              properties:
                shared: { type: boolean, description: Allows other accounts to keep using the same push token. }
                badges: { type: boolean, description: "Set this if the app can handle notifications of the type `badge`. These notifications only update the badge count, so the app must not display them." }
                webPush:
                  type: object
                  description: A browser's `PushSubscription` as JSON, or a UnifiedPush endpoint with its keys.
                  additionalProperties: false
                  required: [endpoint, keys]
                  properties:
                    endpoint:
                      type: string
                      format: max-2048-bytes
                      description: An https URL with a public host. If the host is in `push-allow-networks`, the URL may use either http or https.
                    expirationTime: { type: integer, minimum: 0, description: The server ignores this field. It may be null. }
                    keys:
                      type: object
                      additionalProperties: false
                      required: [p256dh, auth]
                      properties:
                        p256dh: { type: string, description: An uncompressed P-256 public key in base64url or base64. }
                        auth: { type: string, description: "The 16-byte authentication secret, in base64url or base64." }
                apns:
                  type: object
                  additionalProperties: false
                  required: [token]
                  properties:
                    token: { type: string, pattern: "^([0-9A-Fa-f]{2}){1,100}$" }
                    sandbox: { type: boolean, description: Set this for a development build of the app. }
                fcm:
                  type: object
                  additionalProperties: false
                  required: [token]
                  properties:
                    token: { type: string, pattern: "^[!-~]+$", maxLength: 4096 }
      responses:
        "204": { description: The push target is set. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "409": { description: "The operator has not configured this push service.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [push]
      operationId: deletePushTarget
      summary: Stop push notifications to this device
      responses:
        "204": { description: The device no longer has a push target. }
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
      description: The users are sorted by id. Deleted accounts are omitted.
      parameters:
        - name: after
          in: query
          description: Returns only users whose id sorts after this value.
          allowEmptyValue: true
          schema: { type: string, pattern: "^([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)?$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
      responses:
        "200":
          description: One page of results. A page can be short or empty even if more pages follow.
          content:
            application/json:
              schema:
                type: object
                required: [contacts, next, end]
                properties:
                  contacts: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                  next: { type: string, description: Pass this value as `after` to get the next page. }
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
      description: You can add an id that is not registered yet. You cannot add your own id.
      responses:
        "204": { description: "The user is a contact." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "409": { description: "The contact list has reached its limit of 4,096 users.", $ref: "#/components/responses/Conflict" }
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
      summary: Check which user ids are registered
      description: >-
        A user can look up 1,000 distinct ids per day (UTC). A call that would exceed this limit returns 429, and none of its ids count towards the
        limit.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                users: { type: array, maxItems: 1000, items: { type: string } }
                anyCase: { type: boolean, description: "If no account has exactly the requested id, the call returns the accounts whose ids match it case-insensitively." }
            example: { users: ["+4915112345678", bob] }
      responses:
        "200":
          description: The ids that are registered, in the order of the request and without duplicates.
          content:
            application/json:
              schema:
                type: object
                required: [users]
                properties:
                  users: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                  invalid: { type: array, items: { type: string }, description: "The requested values that are not valid user ids, if there are any. They do not count towards the daily limit." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The `users-cannot` setting forbids this action.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/statuses:
    post:
      tags: [contacts]
      operationId: postStatus
      summary: Post a status
      description: >-
        Your contacts can see the post for 24 hours. `payload` must be between 1 byte and 64 KiB. You cannot set both `only` and `except`. If the
        before-send hook rejects the post, the call returns 403 with the reason `refused`.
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
                  payload: { description: "The stored payload. Present only if the before-send hook changed the payload.", $ref: "#/components/schemas/Bytes" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The `users-cannot` setting forbids this action.", $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "You have reached the limit of 32 status posts.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [contacts]
      operationId: listStatuses
      summary: List your own and your contacts' status posts
      description: >-
        The list includes only the posts that you are allowed to see. It is sorted by author, and then by time. One page covers up to 1,024 contacts
        and 512 KiB of payloads. For rate limiting, every 4 contacts count as one request.
      parameters:
        - name: after
          in: query
          description: The `next` value from the previous page, or the id of a post.
          allowEmptyValue: true
          schema: { type: string, pattern: "^(s_[A-Za-z0-9_-]{12,96})?$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
      responses:
        "200":
          description: One page of results. A page can be short or empty even if more pages follow.
          content:
            application/json:
              schema:
                type: object
                required: [statuses, next, end]
                properties:
                  statuses: { type: array, items: { $ref: "#/components/schemas/StatusPost" } }
                  next: { type: string, description: Pass this value as `after` to get the next page. }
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
        "204": { description: "The post is deleted, together with the list of its viewers." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The post belongs to another user.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "The post does not exist, or you are not allowed to see it.", $ref: "#/components/responses/NotFound" }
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
        "204": { description: "The view is recorded. However, the server records nothing if your `privacy.readReceipts` is `NOBODY`, if the post is your own, or if the post already has 1,024 viewers." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "The post does not exist, or you are not allowed to see it.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [contacts]
      operationId: listStatusViews
      summary: List who has viewed one of your status posts
      description: The users are sorted by id. Deleted accounts are omitted.
      parameters:
        - name: after
          in: query
          description: Returns only users whose id sorts after this value.
          allowEmptyValue: true
          schema: { type: string, pattern: "^([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)?$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
      responses:
        "200":
          description: One page of results. A page can be short or empty even if more pages follow.
          content:
            application/json:
              schema:
                type: object
                required: [users, next, end]
                properties:
                  users: { type: array, items: { $ref: "#/components/schemas/UserId" } }
                  next: { type: string, description: Pass this value as `after` to get the next page. }
                  end: { type: boolean }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The post belongs to another user.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "The post does not exist, or you are not allowed to see it.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/prekeys:
    put:
      tags: [keys]
      operationId: putPrekeys
      summary: Publish this device's identity key and add prekeys
      description: >-
        The first upload must include `suite` and `identity`, which cannot be changed later. The server ignores an uploaded prekey if it has already handed
        that prekey out, so the call is safe to retry. `identity` and `certificate` can each be at most 2 KiB.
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
        "403": { description: "The `users-cannot` setting forbids this action.", $ref: "#/components/responses/PermissionDenied" }
        "409": { description: "The reason is `identity_changed` or `too_many_prekeys`.", $ref: "#/components/responses/Conflict" }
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
          description: The number of one-time keys of each kind.
          content: { application/json: { schema: { $ref: "#/components/schemas/PrekeyCounts" } } }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/prekeys/claim:
    post:
      tags: [keys]
      operationId: claimPrekeys
      summary: Claim prekeys for the devices of several users
      description: >-
        `users` and `devices` together can refer to at most 100 users. Unknown users and devices are omitted from the response. Even a call that fails may
        use up one-time prekeys.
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
          description: The devices that have published keys. Each device comes with one prekey of each kind.
          content: { application/json: { schema: { $ref: "#/components/schemas/DeviceKeyList" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The `users-cannot` setting forbids this action.", $ref: "#/components/responses/PermissionDenied" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/identities:
    post:
      tags: [keys]
      operationId: lookupIdentities
      summary: List the devices and identity keys of several users
      description: >-
        Each stranger in the request counts towards your daily limit on user lookups. A stranger is a user who is not your contact, shares no group with
        you, and has never sent you a direct message or a receipt. A call that would exceed the limit fails with the reason `too_many_lookups`. See
        docs/reference/prekeys.md.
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
          description: The linked devices of the users. A device that has not published keys has only the fields `user` and `device`.
          content: { application/json: { schema: { $ref: "#/components/schemas/DeviceKeyList" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The `users-cannot` setting forbids this action.", $ref: "#/components/responses/PermissionDenied" }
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
      summary: List the identity keys of a user's devices
      responses:
        "200":
          description: The devices that have published keys.
          content: { application/json: { schema: { $ref: "#/components/schemas/DeviceKeyList" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The `users-cannot` setting forbids this action.", $ref: "#/components/responses/PermissionDenied" }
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
      summary: Claim prekeys for one user's devices
      description: Even a call that fails may use up one-time prekeys.
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                devices: { type: array, maxItems: 100, items: { $ref: "#/components/schemas/DeviceId" }, description: "The devices to claim prekeys for. If the list is absent or empty, the call claims prekeys for all of the user's devices." }
            example: { devices: [1] }
      responses:
        "200":
          description: The devices that have published keys. Each device comes with one prekey of each kind.
          content: { application/json: { schema: { $ref: "#/components/schemas/DeviceKeyList" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The `users-cannot` setting forbids this action.", $ref: "#/components/responses/PermissionDenied" }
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
      description: >-
        You become the group's owner. The server ignores your own id and duplicate ids in `members`. If some users cannot be added, the group is
        created without them, and the response lists them in `notAdded`.
      parameters:
        - name: Idempotency-Key
          in: header
          required: false
          description: >-
            Any non-empty text, optionally in double quotes. If your account repeats the call with the same key, the server ignores the body and
            returns the existing group in its current state.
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
                type: { type: string, enum: [GROUP, CHANNEL], default: GROUP, description: "In a channel, `whoMaySend` must be `ADMINS`, and `whoMayAdd` defaults to `ADMINS`." }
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
        "403": { description: "The idempotency key belongs to a group that you have left, or the `users-cannot` setting forbids creating groups.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "The idempotency key belongs to a group that was deleted.", $ref: "#/components/responses/NotFound" }
        "409": { description: "With the reason `too_many_members`, the group would be too large. With the reason `too_many_groups`, you are already in too many groups.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [groups]
      operationId: listGroups
      summary: List your groups
      description: >-
        The groups are sorted by id. To get the next page, set `after` to the response's `next`, and continue until `end` is true. A page can be short
        or empty even if more pages follow.
      parameters:
        - name: after
          in: query
          description: Returns only groups whose id sorts after this value.
          allowEmptyValue: true
          schema: { type: string, pattern: "^(g_[A-Za-z0-9+_.@ -]{1,62})?$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
      responses:
        "200":
          description: One page of results.
          content:
            application/json:
              schema:
                type: object
                required: [groups, next, end]
                properties:
                  groups: { type: array, items: { $ref: "#/components/schemas/Group" } }
                  quarantined: { type: array, items: { $ref: "#/components/schemas/GroupId" }, description: "The groups that are missing from this page because they are quarantined (taken out of service). Absent if there are none." }
                  next: { type: string, description: Pass this value as `after` to get the next page. }
                  end: { type: boolean, description: True if this is the last page. }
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
      summary: Get a group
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
      summary: Update a group's settings
      description: >-
        Only admins can change settings. As an exception, any member can set `encrypted`, if the request has no other field. Fields that you omit keep
        their current values. An empty string clears a field.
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
          description: The updated group.
          content: { application/json: { schema: { $ref: "#/components/schemas/Group" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not an admin.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The request sets a channel's `whoMaySend` to a value other than `ADMINS`, or makes a change to `encrypted` that is not allowed.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [groups]
      operationId: deleteGroup
      summary: Delete a group
      description: Only the owner can delete a group. Members still receive the group's messages and events, up to and including the `deleted` event.
      responses:
        "204": { description: "The group is deleted." }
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
      summary: List the members of a group
      description: The members are sorted by user id, in byte order. In a channel, only admins can list the members.
      parameters:
        - name: after
          in: query
          description: Returns only users whose id sorts after this value. The server reads a space as a plus sign.
          allowEmptyValue: true
          schema: { type: string, pattern: "^([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)?$" }
        - name: limit
          in: query
          schema: { type: integer, minimum: 1, maximum: 1024, default: 1024 }
      responses:
        "200":
          description: One page of results.
          content:
            application/json:
              schema:
                type: object
                required: [members, next, end]
                properties:
                  members: { type: array, items: { $ref: "#/components/schemas/Member" } }
                  next: { type: string, description: Pass this value as `after` to get the next page. }
                  end: { type: boolean, description: True if this is the last page. }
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
      description: >-
        The call adds each user in the same way as `PUT .../members/{user}`, but a group's members receive a single event that lists all of the added
        users. After a 429 or 503, some of the users may already have been added. Retry the call to add the rest.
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
          description: The users are now members, except for the users listed in `notAdded`.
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
      summary: Add a member, or change a member's role
      description: >-
        If you omit `role`, a new member gets the role `MEMBER`, and an existing member's role does not change. Setting `role` to `OWNER` transfers
        ownership to an existing member, and makes you an admin.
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
        "204": { description: "The user is a member with the requested role." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "Your role does not allow the change, or the user has blocked you. With the reason `banned`, the user is banned from the group, and only an admin can add them.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group or user.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The reason is `too_many_members` or `too_many_groups`. An error without a reason has one of three causes: the group would have no owner, the new owner is not a member, or the channel already has 256 admins.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [groups]
      operationId: removeMember
      summary: Remove a member, or leave a group
      description: Admins can remove ordinary members. The owner can also remove admins. To leave the group, pass your own user id. You cannot ban yourself.
      parameters:
        - { name: ban, in: query, description: "Also bans the user from the group. The user does not have to be a member. If the group already has 4,096 bans, the call returns 409.", schema: { type: boolean, default: false } }
      responses:
        "204": { description: "The user is not a member." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You are not a member, or your role does not allow the removal.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { description: "You tried to leave a channel that you own, and the channel has subscribers but no admin. This status is also returned if the group already has 4,096 bans.", $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/groups/{group}/invites:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [groups]
      operationId: listGroupInvites
      summary: List a group's invitations
      responses:
        "200":
          description: The unexpired invitations that you are allowed to revoke, sorted by expiry time.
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
      description: >-
        The caller must be allowed to add members. Anyone who has the group's id and the invitation code can join the group. The code stops working
        when it expires, when it is revoked, or when you are no longer allowed to add members. The server stores only a hash of the code.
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
                  description: How long the code is valid. Must be greater than 0 and at most 90 days (`2160h`).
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
        "403": { description: "You are not allowed to add members.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The group has reached its limit of 64 valid invitations. A new invitation normally replaces an existing one, but all 64 were created by members with a higher role than yours.", $ref: "#/components/responses/Conflict" }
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
        "204": { description: "The invitation code is no longer valid." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "You did not create the invitation, and you are not an admin.", $ref: "#/components/responses/PermissionDenied" }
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
      summary: List the users who are banned from a group
      responses:
        "200":
          description: All banned users, sorted by id.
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
      summary: Unban a user from a group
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
      summary: Use an invitation to preview a group without joining it
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [code]
              properties:
                code: { type: string, minLength: 1, description: The invitation code. Case and surrounding white space are ignored. }
            example: { code: k3v7q2xw5nfh6d4jzr2tmy7cba }
      responses:
        "200":
          description: The group.
          content: { application/json: { schema: { $ref: "#/components/schemas/GroupPreview" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The reason is `invite_required` or `banned`, with the same meanings as in `POST /v1/groups/{group}/join`.", $ref: "#/components/responses/PermissionDenied" }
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
                code: { type: string, minLength: 1, description: The invitation code. Case and surrounding white space are ignored. }
            example: { code: k3v7q2xw5nfh6d4jzr2tmy7cba }
      responses:
        "204": { description: "You are a member." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "With the reason `invite_required`, the invite code is unknown, expired or revoked. With the reason `banned`, you are banned from the group.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The reason is `too_many_members` or `too_many_groups`.", $ref: "#/components/responses/Conflict" }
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
      description: >-
        Returns the entries that were added to the group's log after you last joined the group, including your own messages. The entries are sorted by `order`,
        and have no `seq`. Reading them does not ack them. To get the next page, set `after` to the response's `next`, and continue until `end` is true.
      parameters:
        - name: after
          in: query
          description: Returns only entries whose `order` is greater than this value. The value must not exceed the group's last `order`.
          schema: { type: string, pattern: "^[0-9]+$", format: uint64 }
        - name: limit
          in: query
          description: The maximum number of entries to examine. A page can contain fewer entries, because of expired entries or the limit on page size.
          schema: { type: integer, minimum: 1, maximum: 256, default: 100 }
      responses:
        "200":
          description: One page of results.
          content:
            application/json:
              schema:
                type: object
                required: [messages, next, end]
                properties:
                  messages: { type: array, items: { $ref: "#/components/schemas/HistoryFrame" } }
                  next: { $ref: "#/components/schemas/Number64", description: Pass this value as `after` to get the next page. }
                  end: { type: boolean, description: True if no more entries are stored. }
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
      summary: List the members who have received and read one of your messages
      parameters:
        - name: order
          in: query
          required: true
          schema: { type: string, pattern: "^0*[1-9][0-9]*$", format: uint64 }
      responses:
        "200":
          description: >-
            The lists include only current members who joined before the message was sent. You are not listed. Every user in `read` is also in `delivered`.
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
        "404": { description: "The group does not exist, the group is a channel, or `order` does not identify a stored message that you sent.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/search:
    get:
      tags: [conversations]
      operationId: search
      summary: Search your message history
      description: |
        The call returns 409 unless the `history` setting is enabled. The statuses 403 and 404 can occur only when `conversation` is a group. If
        `conversation` is a channel or an encrypted chat, the call returns 400.

        One call scans about 32,000 messages or 16 MiB. For rate limiting, a call counts as 8 to 64 requests, plus one request for every 16
        conversations. If you have more than 2,048 direct chats, the server searches them in batches of 2,048. The results are then sorted newest
        first within each batch.
      parameters:
        - { name: q, in: query, required: true, description: "The query: 1 to 16 words, at most 1,024 bytes in total. A message matches if it contains all of the words.", schema: { type: string } }
        - name: conversation
          in: query
          description: The id of a user or a group.
          schema: { type: string, pattern: "^(user:)?([A-Za-fh-z0-9+_.@-][A-Za-z0-9+_.@-]{0,63}|g([A-Za-z0-9+.@-][A-Za-z0-9+_.@-]{0,62})?)$|^(group:)?g_[A-Za-z0-9+_.@-]{1,62}$" }
        - { name: before, in: query, description: The `before` cursor from the previous page., schema: { type: string } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 256, default: 50 } }
      responses:
        "200":
          description: The matching messages, newest first, with their edits applied. A page can be short or empty and still have a cursor to more results.
          content:
            application/json:
              schema:
                type: object
                required: [messages]
                properties:
                  messages: { type: array, items: { $ref: "#/components/schemas/HistoryFrame" } }
                  before: { type: string, description: "The cursor with which to continue the search. Absent if the search is complete." }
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
      summary: Export all data that the server stores about you
      description: >-
        On each node, a user can start a burst of 10 exports, and after that one export per minute. A user can run 2 exports concurrently on a node. Each node
        runs at most 16 concurrent exports for users, and another 16 for backends. An export fails if the storage for one of its files is unavailable.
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
        The body is either the file itself, with the file's content type, or a multipart form. The body must not be empty or compressed. By default, a
        document can be at most 100 MiB, and a file of any other type at most 16 MiB.

        Each upload gets its own media id, even if the same content was uploaded before. At most 65,536 media ids can refer to the same content at a time.
        At that limit, another upload of the content returns 409.

        If you omit `name`, the server uses the form's `filename`. Browsers write a double quote in `filename` as `%22`. The server therefore decodes
        `%22`, unless the name also contains other escape sequences.
      parameters:
        - { name: type, in: query, description: "The media type, which determines the size limit.", schema: { $ref: "#/components/schemas/MediaType" } }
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
          description: The upload is complete. A majority of the nodes that store the file have synced it to disk.
          headers:
            Location: { $ref: "#/components/headers/Location" }
          content: { application/json: { schema: { $ref: "#/components/schemas/Media" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { description: "There are too many requests or uploads, or the daily upload quota is used up (reason `media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. The reason `disk_full` means that the server's disks are nearly full, with only the reserved space left.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [media]
      operationId: findMedia
      summary: List your uploads
      parameters:
        - { name: sha256, in: query, schema: { $ref: "#/components/schemas/Sha256" } }
        - { name: name, in: query, allowEmptyValue: true, schema: { $ref: "#/components/schemas/FileName" } }
        - { name: after, in: query, allowEmptyValue: true, description: "The `next` value from the previous page.", schema: { type: string, pattern: "^(m_[a-z2-7]{48})?$" } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 100, default: 100 } }
      responses:
        "200":
          description: One page of uploads, sorted by id.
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
        - { name: Range, in: header, description: "If you request more than 16 ranges, the server returns the whole file.", schema: { type: string, examples: [bytes=0-1023] } }
        - { name: If-Range, in: header, schema: { type: string } }
        - { name: If-Match, in: header, schema: { type: string } }
        - { name: If-None-Match, in: header, schema: { type: string } }
      responses:
        "200":
          description: The file. If a browser could execute the file's content type, the server sends `application/octet-stream` instead.
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Cache-Control: { $ref: "#/components/headers/CacheControl" }
            X-Accel-Expires: { $ref: "#/components/headers/AccelExpires" }
            Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
            Content-Security-Policy: { $ref: "#/components/headers/ContentSecurityPolicy" }
            Accept-Ranges: { $ref: "#/components/headers/AcceptRanges" }
          content: { "*/*": {} }
        "206":
          description: The requested range. Several ranges are returned as `multipart/byteranges`.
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
          description: "`If-None-Match` matches the file's ETag."
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Cache-Control: { $ref: "#/components/headers/CacheControl" }
            X-Accel-Expires: { $ref: "#/components/headers/AccelExpires" }
            Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
            Content-Security-Policy: { $ref: "#/components/headers/ContentSecurityPolicy" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The signed link is invalid or has expired.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such media id.", $ref: "#/components/responses/NotFound" }
        "412": { description: "`If-Match` does not match the file's ETag.", $ref: "#/components/responses/Problem" }
        "416": { $ref: "#/components/responses/RangeNotSatisfiable" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [media]
      operationId: deleteMedia
      summary: Delete a media id
      responses:
        "204": { description: The media id is deleted. The server deletes the file itself when no id refers to it any more. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "Another user uploaded the file.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such media id.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/media/{id}/links:
    parameters:
      - { $ref: "#/components/parameters/MediaPath" }
    post:
      tags: [media]
      operationId: createMediaLink
      summary: Create a signed download link that needs no token
      responses:
        "201":
          description: The signed link. A file's link changes at the start of each hour. Within that hour, all callers get the same link.
          content:
            application/json:
              schema:
                type: object
                required: [url, expiresAt]
                properties:
                  url: { type: string }
                  expiresAt: { type: string, format: date-time }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media id.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/media/{id}/expiry:
    parameters:
      - { $ref: "#/components/parameters/MediaPath" }
    get:
      tags: [media]
      operationId: getMediaExpiry
      summary: Get the expiry time of a media id
      description: >-
        A media id remains valid after its expiry time for as long as it is in use. An id is in use if it is a profile picture or a group icon, or if a
        vault or a stored message refers to it. The returned time can therefore be in the past.
      responses:
        "200":
          description: The time at which the media id's time to live ends.
          content:
            application/json:
              schema: { type: object, required: [expiresAt], properties: { expiresAt: { type: string, format: date-time } } }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media id.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/media/{id}/renew:
    parameters:
      - { $ref: "#/components/parameters/MediaPath" }
    post:
      tags: [media]
      operationId: renewMedia
      summary: Reset the time to live of a media id
      description: Anyone who knows a media id can renew it. Sending a message automatically renews the ids of the message's files.
      responses:
        "200":
          description: The new expiry time.
          content:
            application/json:
              schema: { type: object, required: [expiresAt], properties: { expiresAt: { type: string, format: date-time } } }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media id.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/vault:
    put:
      tags: [vault]
      operationId: putVault
      summary: Create or replace your vault
      description: |
        A media id does not expire while it is listed in `media`. A duplicate id counts only once. The body can be at most 2 MiB. Each newly added id
        can make the call take 2 ms longer.

        For rate limiting, the call counts as 8 requests, plus one for every 512 listed ids and one for every 4 newly added ids. The total is capped
        at the burst size of the rate limit.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [header]
              properties:
                header: { $ref: "#/components/schemas/Bytes", minLength: 2, description: "Opaque data, from 1 byte to 64 KiB." }
                media: { type: array, maxItems: 16384, items: { $ref: "#/components/schemas/MediaId" } }
                version:
                  description: The version of the vault that this write replaces. Omit the field or pass 0 if you have no vault yet.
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
                    description: >-
                      The newly added ids whose files the server will not keep for the vault. The usual cause is that the ids
                      have expired or were deleted. These ids remain in `media`.
                    type: array
                    items: { $ref: "#/components/schemas/MediaId" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "409": { description: "The reason is `vault_changed`: `version` is not the vault's current version.", $ref: "#/components/responses/Conflict" }
        "413": { description: "With the reason `vault_full`, the total size of the files exceeds `vault-size`. If there is no reason, the `header` field or the body is too large.", $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [vault]
      operationId: getVault
      summary: Get your vault
      responses:
        "200":
          description: The vault, exactly as it was last written.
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
      description: After the deletion, the media ids that were in the vault expire normally.
      responses:
        "204": { description: You no longer have a vault. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/uploads:
    options:
      tags: [uploads]
      operationId: describeUploads
      summary: Get the tus features that the server supports
      security: []
      responses:
        "204":
          description: The headers report the tus version, the supported extensions, and the largest file size that any media type allows.
          headers:
            Tus-Version: { $ref: "#/components/headers/TusVersion" }
            Tus-Extension: { required: true, schema: { type: string, examples: ["creation,creation-with-upload,termination,expiration"] } }
            Tus-Max-Size: { required: true, schema: { type: integer } }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [uploads]
      operationId: createUpload
      summary: Start a resumable upload
      parameters:
        - { $ref: "#/components/parameters/TusResumable" }
        - { name: Upload-Length, in: header, required: true, description: The file's size in bytes., schema: { type: string, pattern: "^0*[1-9][0-9]{0,17}$" } }
        - name: Upload-Metadata
          in: header
          description: >-
            A comma-separated list of pairs. Each pair consists of a key, a space and a base64-encoded value. The server uses the keys `type`, `name`
            (or `filename`) and `filetype`. `filetype` is the file's content type.
          schema: { type: string, maxLength: 4096, format: max-4096-bytes, examples: ["type aW1hZ2U=,name Y2F0LmpwZw=="] }
      requestBody:
        description: The first part of the file, or the whole file.
        content: { application/offset+octet-stream: {} }
      responses:
        "201":
          description: The upload is created.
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
        "429": { description: "There are too many requests or uploads, or the daily upload quota is used up (reason `media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. The reason `disk_full` means that the server's disks are nearly full, with only the reserved space left.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/uploads/{upload}:
    parameters:
      - { name: upload, in: path, required: true, description: "The upload's id, from the `Location` header that was returned when the upload was created.", schema: { type: string, pattern: "^u_[a-z2-7]{24}_[0-9a-f-]{36}$" } }
      - { $ref: "#/components/parameters/TusResumable" }
    head:
      tags: [uploads]
      operationId: getUpload
      summary: Get the offset at which to resume an upload
      description: >-
        The call aborts any PATCH of this upload that is in progress. If the server has received the whole file but failed to store it, this call
        makes the server try again.
      responses:
        "200":
          description: The upload's state.
          headers:
            Upload-Offset: { $ref: "#/components/headers/UploadOffset" }
            Upload-Expires: { $ref: "#/components/headers/UploadExpires" }
            Rookery-Media-Id: { $ref: "#/components/headers/RookeryMediaId" }
            Upload-Length: { required: true, schema: { type: integer } }
            Upload-Metadata: { description: The metadata that the client sent when it created the upload., schema: { type: string } }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "You have no upload with this id. Start a new upload.", $ref: "#/components/responses/NotFound" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { description: "There are too many requests or uploads, or the daily upload quota is used up (reason `media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. The reason `disk_full` means that the server's disks are nearly full, with only the reserved space left.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    patch:
      tags: [uploads]
      operationId: appendToUpload
      summary: Append data to an upload
      description: >-
        The call aborts any other PATCH of this upload that is in progress. If the request is interrupted, the server keeps the bytes that it has
        received.
      parameters:
        - { name: Upload-Offset, in: header, required: true, schema: { type: string, pattern: "^[0-9]{1,18}$" } }
      requestBody:
        content: { application/offset+octet-stream: {} }
      responses:
        "204":
          description: The data is synced to disk.
          headers:
            Upload-Offset: { $ref: "#/components/headers/UploadOffset" }
            Upload-Expires: { $ref: "#/components/headers/UploadExpires" }
            Rookery-Media-Id: { $ref: "#/components/headers/RookeryMediaId" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "You have no upload with this id. Start a new upload.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The offset is wrong, or a later request has taken over the upload. Send a HEAD request to get the current offset.", $ref: "#/components/responses/Conflict" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "413": { description: "The body would make the upload larger than `Upload-Length`.", $ref: "#/components/responses/PayloadTooLarge" }
        "415": { $ref: "#/components/responses/UnsupportedMediaType" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { description: "There are too many requests or uploads, or the daily upload quota is used up (reason `media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. The reason `disk_full` means that the server's disks are nearly full, with only the reserved space left.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [uploads]
      operationId: deleteUpload
      summary: Delete an upload
      responses:
        "204": { description: "The upload is deleted. If the upload already has a media id, that id remains valid." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "You have no upload with this id. Start a new upload.", $ref: "#/components/responses/NotFound" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/users:
    get:
      tags: [server]
      operationId: serverListUsers
      summary: List all users
      security: [{ apiKey: [] }]
      parameters:
        - { name: after, in: query, allowEmptyValue: true, schema: { type: string, pattern: "^([A-Za-fh-z0-9+_.@ -][A-Za-z0-9+_.@ -]{0,63}|g([A-Za-z0-9+.@ -][A-Za-z0-9+_.@ -]{0,62})?)?$" } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 1000, default: 100 } }
      responses:
        "200":
          description: One page of users, ordered by shard.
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
      summary: Create or update a user
      description: >-
        The call works in every registration mode, and does not link a device. Fields that you omit keep their current values. If the server uses an
        external identity provider, setting `password` returns 403.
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
                picture: { type: string, maxLength: 256, format: max-256-bytes, description: An opaque id that identifies the picture. }
                about: { type: string, maxLength: 512, format: max-512-bytes }
                bot: { type: boolean }
                data: { $ref: "#/components/schemas/Data" }
            example: { name: Alice }
      responses:
        "200":
          description: The user already existed.
          content: { application/json: { schema: { type: object, required: [user], properties: { user: { $ref: "#/components/schemas/UserId" } } } } }
        "201":
          description: The user was created.
          content: { application/json: { schema: { type: object, required: [user], properties: { user: { $ref: "#/components/schemas/UserId" } } } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "409": { description: "`already_exists`: another account has an id that differs only in case.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [server]
      operationId: serverGetUser
      summary: Get a user and the user's devices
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
      summary: Delete a user and the user's queued messages
      security: [{ apiKey: [] }]
      parameters:
        - { name: media, in: query, description: "Bans the user and deletes all of the user's uploads before deleting the account. After a 503, retry the call.", schema: { type: boolean, default: false } }
        - { name: purge, in: query, description: "Also starts a purge, which removes the user's messages and uploads. The user is not banned. This option works even if the account is already deleted. After a 503, retry the call.", schema: { type: boolean, default: false } }
      responses:
        "204": { description: "The user is deleted." }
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
      summary: Ban a user
      description: The server closes the user's sessions, and refuses the user's tokens. The new ban replaces any existing ban, including its expiry time.
      security: [{ apiKey: [] }]
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                until: { type: string, description: "The ban's expiry time, in RFC 3339 format. It must be in the future. If omitted, the ban never expires." }
            example: { until: "2999-01-01T00:00:00Z" }
      responses:
        "204": { description: "The user is banned, and the user's sessions are closed." }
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
      summary: Unban a user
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
      summary: Ban a user, and purge the user's messages, reactions, status posts and files
      description: >-
        The purge removes the user's content from the server. Devices keep the encrypted messages that they have already received. The call works even
        if the account is already deleted, and is safe to retry.
      security: [{ apiKey: [] }]
      responses:
        "202":
          description: The user is banned, and the purge continues in the background.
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
      summary: Get the progress of a user's purge
      security: [{ apiKey: [] }]
      responses:
        "200":
          description: The state of the most recent purge.
          content: { application/json: { schema: { $ref: "#/components/schemas/Purge" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such user, or no purge was started for the user.", $ref: "#/components/responses/NotFound" }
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
      summary: Add a contact, whom the user may then message even if `users-cannot` includes `start-chats`
      security: [{ apiKey: [] }]
      responses:
        "204": { description: "`user` is now a contact. That id does not have to be registered yet." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The contact list has reached its limit of 4,096 users.", $ref: "#/components/responses/Conflict" }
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
          description: The `next` value from the previous page.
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
      summary: Read a page of a conversation's history as a user sees it
      security: [{ apiKey: [] }]
      parameters:
        - { name: limit, in: query, description: The maximum number of messages in the page. Edits and reactions do not count towards this limit., schema: { type: integer, minimum: 1, maximum: 256, default: 50 } }
        - { name: before, in: query, description: The `before` cursor from another page. Returns older messages., schema: { type: string } }
        - { name: after, in: query, description: The `after` cursor from another page. Returns newer messages., schema: { type: string } }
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
      description: >-
        The call can remove any message of the direct chat or group, regardless of its author. The user in the path does not have to be a member of the
        group. After a group is deleted, the call still works for the period given by the `time-to-live` setting.
      security: [{ apiKey: [] }]
      parameters:
        - name: author
          in: query
          description: >-
            Removes the message only if this user wrote it. In a deleted group, the server may no longer be able to look up a plaintext message by its id.
            The server then assumes that this user is the author, and sends the group's former members a `delete` on the user's behalf.
          schema: { $ref: "#/components/schemas/UserId" }
        - name: olderChanges
          in: query
          description: >-
            Also removes encrypted edits that were made with a 0.2 SDK. That SDK did not tell the server which message an edit belongs to. The server
            therefore removes every encrypted edit, reaction, deletion and timer change that the author sent with that SDK. This applies only to this
            conversation, and only to changes that were sent after the message.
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
      description: The fields have the same meanings as in `POST /v1/devices`.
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
          description: The new device, with its first token and its refresh token.
          content: { application/json: { schema: { $ref: "#/components/schemas/Token" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The user is banned (reason `banned`).", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The reason is `too_many_devices`. Unlink one of the devices that the error lists in `devices`, or set `replaceOldest`.", $ref: "#/components/responses/Conflict" }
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
        "204": { description: "The device's tokens are revoked, and its sessions are closed." }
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
      summary: Create a new token for a device
      security: [{ apiKey: [] }]
      responses:
        "201":
          description: The token.
          content: { application/json: { schema: { $ref: "#/components/schemas/Token" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The user is banned (reason `banned`).", $ref: "#/components/responses/PermissionDenied" }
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
      summary: Export all data that the server stores about a user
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
      description: >-
        The body is either the file itself, with the file's content type, or a multipart form. The body must not be empty or compressed. By default, a
        document can be at most 100 MiB, and a file of any other type at most 16 MiB.
      parameters:
        - { $ref: "#/components/parameters/Uploader" }
        - { name: type, in: query, description: "The media type, which determines the size limit.", schema: { $ref: "#/components/schemas/MediaType" } }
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
          description: The upload is complete. A majority of the nodes that store the file have synced it to disk.
          headers:
            Location: { $ref: "#/components/headers/Location" }
          content: { application/json: { schema: { $ref: "#/components/schemas/Media" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The user is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such user.", $ref: "#/components/responses/NotFound" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { description: "There are too many requests or uploads, or the daily upload quota is used up (reason `media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. The reason `disk_full` means that the server's disks are nearly full, with only the reserved space left.", $ref: "#/components/responses/Unavailable" }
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
        - { name: after, in: query, allowEmptyValue: true, description: "The `next` value from the previous page.", schema: { type: string, pattern: "^(m_[a-z2-7]{48})?$" } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 100, default: 100 } }
      responses:
        "200":
          description: One page of uploads, sorted by id.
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
        - { name: Range, in: header, description: "If you request more than 16 ranges, the server returns the whole file.", schema: { type: string, examples: [bytes=0-1023] } }
        - { name: If-Range, in: header, schema: { type: string } }
        - { name: If-Match, in: header, schema: { type: string } }
        - { name: If-None-Match, in: header, schema: { type: string } }
      responses:
        "200":
          description: The file. If a browser could execute the file's content type, the server sends `application/octet-stream` instead.
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Cache-Control: { $ref: "#/components/headers/CacheControl" }
            Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
            Content-Security-Policy: { $ref: "#/components/headers/ContentSecurityPolicy" }
            Accept-Ranges: { $ref: "#/components/headers/AcceptRanges" }
          content: { "*/*": {} }
        "206":
          description: The requested range. Several ranges are returned as `multipart/byteranges`.
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Cache-Control: { $ref: "#/components/headers/CacheControl" }
            Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
            Content-Security-Policy: { $ref: "#/components/headers/ContentSecurityPolicy" }
            Accept-Ranges: { $ref: "#/components/headers/AcceptRanges" }
            Content-Range: { $ref: "#/components/headers/ContentRange" }
          content: { "*/*": {} }
        "304":
          description: "`If-None-Match` matches the file's ETag."
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Cache-Control: { $ref: "#/components/headers/CacheControl" }
            Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
            Content-Security-Policy: { $ref: "#/components/headers/ContentSecurityPolicy" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media id.", $ref: "#/components/responses/NotFound" }
        "412": { description: "`If-Match` does not match the file's ETag.", $ref: "#/components/responses/Problem" }
        "416": { $ref: "#/components/responses/RangeNotSatisfiable" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [server]
      operationId: serverDeleteMedia
      summary: Take down a file, including every media id with the same content
      security: [{ apiKey: [] }]
      parameters:
        - { name: idOnly, in: query, description: "Deletes only this media id. Other uploads of the same content remain available.", schema: { type: boolean, default: false } }
      responses:
        "204": { description: The ids are deleted. No node serves them any more. The server deletes the file itself when no id refers to it any more. }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media id.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/media/{id}/links:
    parameters:
      - { $ref: "#/components/parameters/MediaPath" }
    post:
      tags: [server]
      operationId: serverCreateMediaLink
      summary: Create a signed download link that needs no token
      security: [{ apiKey: [] }]
      responses:
        "201":
          description: The signed link. A file's link changes at the start of each hour. Within that hour, all callers get the same link.
          content:
            application/json:
              schema:
                type: object
                required: [url, expiresAt]
                properties:
                  url: { type: string }
                  expiresAt: { type: string, format: date-time }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media id.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/media/{id}/renew:
    parameters:
      - { $ref: "#/components/parameters/MediaPath" }
    post:
      tags: [server]
      operationId: serverRenewMedia
      summary: Reset the time to live of a media id
      security: [{ apiKey: [] }]
      description: Anyone who knows a media id can renew it. Sending a message automatically renews the ids of the message's files.
      responses:
        "200":
          description: The new expiry time.
          content:
            application/json:
              schema: { type: object, required: [expiresAt], properties: { expiresAt: { type: string, format: date-time } } }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such media id.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/uploads:
    options:
      tags: [server, uploads]
      operationId: serverDescribeUploads
      summary: Get the tus features that the server supports
      security: []
      responses:
        "204":
          description: The headers report the tus version, the supported extensions, and the largest file size that any media type allows.
          headers:
            Tus-Version: { $ref: "#/components/headers/TusVersion" }
            Tus-Extension: { required: true, schema: { type: string, examples: ["creation,creation-with-upload,termination,expiration"] } }
            Tus-Max-Size: { required: true, schema: { type: integer } }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    post:
      tags: [server, uploads]
      operationId: serverCreateUpload
      summary: Start a resumable upload
      security: [{ apiKey: [] }]
      parameters:
        - { $ref: "#/components/parameters/Uploader" }
        - { $ref: "#/components/parameters/TusResumable" }
        - { name: Upload-Length, in: header, required: true, description: The file's size in bytes., schema: { type: string, pattern: "^0*[1-9][0-9]{0,17}$" } }
        - name: Upload-Metadata
          in: header
          description: >-
            A comma-separated list of pairs. Each pair consists of a key, a space and a base64-encoded value. The server uses the keys `type`, `name`
            (or `filename`) and `filetype`. `filetype` is the file's content type.
          schema: { type: string, maxLength: 4096, format: max-4096-bytes, examples: ["type aW1hZ2U=,name Y2F0LmpwZw=="] }
      requestBody:
        description: The first part of the file, or the whole file.
        content: { application/offset+octet-stream: {} }
      responses:
        "201":
          description: The upload is created.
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
        "429": { description: "There are too many requests or uploads, or the daily upload quota is used up (reason `media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. The reason `disk_full` means that the server's disks are nearly full, with only the reserved space left.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/uploads/{upload}:
    parameters:
      - { name: upload, in: path, required: true, description: "The upload's id, from the `Location` header that was returned when the upload was created.", schema: { type: string, pattern: "^u_[a-z2-7]{24}_[0-9a-f-]{36}$" } }
      - { $ref: "#/components/parameters/TusResumable" }
    head:
      tags: [server, uploads]
      operationId: serverGetUpload
      summary: Get the offset at which to resume an upload
      security: [{ apiKey: [] }]
      description: >-
        The call aborts any PATCH of this upload that is in progress. If the server has received the whole file but failed to store it, this call
        makes the server try again.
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
            Upload-Metadata: { description: The metadata that the client sent when it created the upload., schema: { type: string } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The user is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "The user has no upload with this id. Start a new upload.", $ref: "#/components/responses/NotFound" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { description: "There are too many requests or uploads, or the daily upload quota is used up (reason `media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. The reason `disk_full` means that the server's disks are nearly full, with only the reserved space left.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    patch:
      tags: [server, uploads]
      operationId: serverAppendToUpload
      summary: Append data to an upload
      security: [{ apiKey: [] }]
      description: >-
        The call aborts any other PATCH of this upload that is in progress. If the request is interrupted, the server keeps the bytes that it has
        received.
      parameters:
        - { $ref: "#/components/parameters/Uploader" }
        - { name: Upload-Offset, in: header, required: true, schema: { type: string, pattern: "^[0-9]{1,18}$" } }
      requestBody:
        content: { application/offset+octet-stream: {} }
      responses:
        "204":
          description: The data is synced to disk.
          headers:
            Upload-Offset: { $ref: "#/components/headers/UploadOffset" }
            Upload-Expires: { $ref: "#/components/headers/UploadExpires" }
            Rookery-Media-Id: { $ref: "#/components/headers/RookeryMediaId" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The user is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "The user has no upload with this id. Start a new upload.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The offset is wrong, or a later request has taken over the upload. Send a HEAD request to get the current offset.", $ref: "#/components/responses/Conflict" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "413": { description: "The body would make the upload larger than `Upload-Length`.", $ref: "#/components/responses/PayloadTooLarge" }
        "415": { $ref: "#/components/responses/UnsupportedMediaType" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { description: "There are too many requests or uploads, or the daily upload quota is used up (reason `media_quota`).", $ref: "#/components/responses/RateLimited" }
        "503": { description: "Retry later. The reason `disk_full` means that the server's disks are nearly full, with only the reserved space left.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [server, uploads]
      operationId: serverDeleteUpload
      summary: Delete an upload
      security: [{ apiKey: [] }]
      parameters:
        - { $ref: "#/components/parameters/Uploader" }
      responses:
        "204": { description: "The upload is deleted. If the upload already has a media id, that id remains valid." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The user is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "The user has no upload with this id. Start a new upload.", $ref: "#/components/responses/NotFound" }
        "412": { $ref: "#/components/responses/WrongTusVersion" }
        "423": { $ref: "#/components/responses/Locked" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/messages:
    post:
      tags: [server]
      operationId: serverSend
      summary: Send a message on behalf of any user
      description: >-
        The call works like `POST /v1/messages`, but the message comes from device 0 of the user in `from`. Device 0 represents the backend. All of
        the sender's devices receive a copy. The request must have an `id` or an `Idempotency-Key` header.
      security: [{ apiKey: [] }]
      parameters:
        - { name: Idempotency-Key, in: header, description: "Any text. If the body has no `id`, the server derives the message id from `from`, `to` and this key.", schema: { type: string, minLength: 1, maxLength: 256, format: max-256-bytes } }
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
                payload: { $ref: "#/components/schemas/Bytes", description: "Opaque data, at most 64 KiB before base64 encoding." }
                payloads:
                  type: array
                  description: >-
                    A separate payload for each device, as an alternative to `payload`. The list must have one item for each of the recipient's devices and
                    each of the sender's devices, and no other items. The payloads can be at most 256 KiB in total. Not supported in groups.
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
                ttl: { type: string, pattern: "^(0|[1-9][0-9]{0,10})(\\.[0-9]{1,9})?s$", not: { pattern: "^0(\\.0+)?s$" }, description: "How long the message may stay queued, such as `3600s`. The value is capped at the server's `time-to-live` setting." }
                push: { type: string, enum: [NONE, NORMAL, URGENT] }
                epoch: { $ref: "#/components/schemas/SendEpoch" }
                timer: { $ref: "#/components/schemas/SendTimer" }
            example: { id: 01935b3e-6f2c-7a4e-9d1b-2c3d4e5f6a7b, from: shop, to: { user: bob }, payload: aGVsbG8= }
      responses:
        "200":
          description: The message is stored on disk. `duplicate` is true if the server had already accepted this message.
          content: { application/json: { schema: { $ref: "#/components/schemas/Sent" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The sender is banned, is not a member of the group, or is not allowed to send to the group.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such sender or recipient.", $ref: "#/components/responses/NotFound" }
        "409": { description: "With the reason `devices_mismatch`, the devices in `payloads` are not the devices that are currently linked. The error lists the differences in `missing` and `extra`. With the reason `members_changed`, `epoch` is not the group's current epoch.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        "507": { description: "The recipient's mailbox is full, or this sender's messages already fill 25% of that mailbox, which is the limit for one sender.", $ref: "#/components/responses/MailboxFull" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/reports:
    post:
      tags: [contacts]
      operationId: report
      summary: Report another user to the operator
      description: >-
        The reported user is not notified. You can report an account that no longer exists. A retry with the same content returns the same report id.
        An account can make 20 reports per day, and further reports return 429 with the reason `reports`. See docs/operators/moderation.md.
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
          description: The report is stored on disk on a majority of the replicas.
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
      summary: List open or resolved reports
      security: [{ apiKey: [] }]
      parameters:
        - { name: state, in: query, schema: { type: string, enum: [open, resolved], default: open } }
        - { name: after, in: query, allowEmptyValue: true, schema: { type: string, pattern: "^[0-9]{0,19}$" } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 1000, default: 100 } }
      responses:
        "200":
          description: >-
            One page of reports, newest first. If the reports are large, a page contains fewer of them. To get the next page, set `after` to the response's
            `next`, and continue until `end` is true.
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
      summary: Resolve a report
      security: [{ apiKey: [] }]
      responses:
        "204": { description: "The report is resolved. This status is also returned if the report was already resolved." }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/typing:
    post:
      tags: [server]
      operationId: serverTyping
      summary: Send a typing indicator or a draft on behalf of any user
      description: >-
        The body has `from` and the fields of the WebSocket `typing` frame. The server never stores a typing indicator or a draft. It drops either one
        if the conversation is a group and the sender is not a member.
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
                draft: { type: string, description: "A draft, which is the text of a message that is still being written. Send the complete text so far, at most 32 KiB. Set `id` to the id that the finished message will have." }
            example: { from: shop, conversation: { user: bob }, "on": true }
      responses:
        "204": { description: "The request is accepted. This does not mean that any device received it." }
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
      - { name: key, in: path, required: true, description: "The group key, which is your own identifier for the group. It can be any text without control characters.", schema: { type: string, minLength: 1, maxLength: 256, format: max-256-bytes, pattern: '^[^\x00-\x1f\x7f-\x9f]+$' } }
    put:
      tags: [server]
      operationId: serverPutGroupKey
      summary: Get or create a group by its group key
      description: >-
        All calls with the same key refer to the same group. If the group already exists, the call does not change it. In a new group, `whoMayAdd`
        defaults to `ADMINS`.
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
          description: The existing group with this key.
          content: { application/json: { schema: { allOf: [{ $ref: "#/components/schemas/GroupWithoutRole" }, { required: [notAdded] }] } } }
        "201":
          description: The new group, as its owner sees it.
          content: { application/json: { schema: { allOf: [{ $ref: "#/components/schemas/Group" }, { required: [notAdded] }] } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The owner is banned.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "The user in `owner` does not exist.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The reason is `too_many_members` or `too_many_groups`.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    get:
      tags: [server]
      operationId: serverGetGroupKey
      summary: Get a group by its group key
      security: [{ apiKey: [] }]
      responses:
        "200":
          description: The existing group with this key.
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
      summary: Create a group on behalf of its owner
      description: >-
        The call works like `POST /v1/groups`, with two differences. Users are added even if they have blocked the owner, and `whoMayAdd` defaults to
        `ADMINS`.
      security: [{ apiKey: [] }]
      parameters:
        - { name: Idempotency-Key, in: header, description: "Any text. A later call with the same owner and the same key returns the existing group.", schema: { type: string, minLength: 1, maxLength: 256, format: max-256-bytes } }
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
          description: The new group, as its owner sees it.
          content: { application/json: { schema: { allOf: [{ $ref: "#/components/schemas/Group" }, { required: [notAdded] }] } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { description: "The owner is banned, or the idempotency key belongs to a group that the owner has left.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "The user in `owner` does not exist, or the idempotency key belongs to a group that was deleted.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The reason is `too_many_members` or `too_many_groups`.", $ref: "#/components/responses/Conflict" }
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
          description: One page of results.
          content:
            application/json:
              schema:
                type: object
                required: [groups, next, end]
                properties:
                  groups: { type: array, items: { $ref: "#/components/schemas/Group" } }
                  quarantined: { type: array, items: { $ref: "#/components/schemas/GroupId" }, description: "The groups that are missing from this page because they are quarantined (taken out of service). Absent if there are none." }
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
      summary: Get a group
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
      summary: Update a group's settings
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
          description: The updated group.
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
      description: >-
        The server keeps a group's history after the group is closed, or after its last member leaves. You can also use this call to erase the history of a
        closed or empty group.
      security: [{ apiKey: [] }]
      responses:
        "204": { description: "The group is deleted." }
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
      description: >-
        Closing makes a group read-only, and removes the group from its members' chat lists. The members and the backend can still read the group's
        history. The call is safe to retry.
      security: [{ apiKey: [] }]
      responses:
        "200":
          description: The closed group.
          content: { application/json: { schema: { $ref: "#/components/schemas/GroupWithoutRole" } } }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The group is a channel, the group is encrypted, or the `history` setting is disabled.", $ref: "#/components/responses/Conflict" }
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
          description: One page of results.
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
      description: >-
        The call adds each user in the same way as `PUT .../members/{user}`, but a group's members receive a single event that lists all of the added
        users. After a 429 or 503, some of the users may already have been added. Retry the call to add the rest.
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
          description: The users are now members, except for the users listed in `notAdded`.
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
      summary: Add a member, or change a member's role
      description: Setting `role` to `OWNER` transfers ownership to an existing member, and makes the previous owner an admin.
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
        "204": { description: "The user is a member with the requested role." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group or user.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The causes are the same as for `PUT /v1/groups/{group}/members/{user}`.", $ref: "#/components/responses/Conflict" }
        "413": { $ref: "#/components/responses/PayloadTooLarge" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }
    delete:
      tags: [server]
      operationId: serverRemoveMember
      summary: Remove a member or the owner
      description: A member who is removed from a closed group can no longer read the group's history.
      security: [{ apiKey: [] }]
      parameters:
        - { name: ban, in: query, description: "Also bans the user from the group. The user does not have to be a member. If the group already has 4,096 bans, the call returns 409.", schema: { type: boolean, default: false } }
      responses:
        "204": { description: "The user is not a member." }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The user owns the channel, and the channel has subscribers but no admin.", $ref: "#/components/responses/Conflict" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/server/groups/{group}/invites:
    parameters:
      - { $ref: "#/components/parameters/GroupPath" }
    get:
      tags: [server]
      operationId: serverListGroupInvites
      summary: List a group's invitations
      security: [{ apiKey: [] }]
      responses:
        "200":
          description: The unexpired invitations that you are allowed to revoke, sorted by expiry time.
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
                  description: How long the code is valid. Must be greater than 0 and at most 90 days (`2160h`).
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
        "204": { description: "The invitation code is no longer valid." }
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
      summary: List the users who are banned from a group
      security: [{ apiKey: [] }]
      responses:
        "200":
          description: All banned users, sorted by id.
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
      summary: Unban a user from a group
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
      summary: Redeem an invitation on behalf of a user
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
        "403": { description: "The reason is `invite_required` or `banned`.", $ref: "#/components/responses/PermissionDenied" }
        "404": { description: "There is no such group or user.", $ref: "#/components/responses/NotFound" }
        "409": { description: "The reason is `too_many_members` or `too_many_groups`.", $ref: "#/components/responses/Conflict" }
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
      summary: Read a page of a group's complete history
      description: >-
        The result is not limited to what any one member can see. It includes messages that members have cleared from their own view. If the `history`
        setting is disabled, the call returns only the messages that are still in the group's log.
      security: [{ apiKey: [] }]
      parameters:
        - { name: limit, in: query, description: The maximum number of messages in the page. Edits and reactions do not count towards this limit., schema: { type: integer, minimum: 1, maximum: 256, default: 50 } }
        - { name: before, in: query, description: The `before` cursor from another page. Returns older messages., schema: { type: string } }
        - { name: after, in: query, description: The `after` cursor from another page. Returns newer messages., schema: { type: string } }
        - { name: around, in: query, schema: { $ref: "#/components/schemas/MessageId" } }
      responses:
        "200": { $ref: "#/components/responses/HistoryPage" }
        "400": { $ref: "#/components/responses/InvalidArgument" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "404": { description: "There is no such group, or no message has the id given in `around`.", $ref: "#/components/responses/NotFound" }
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
          description: One page of results.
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
      summary: List the members who have received and read a message
      security: [{ apiKey: [] }]
      parameters:
        - { name: order, in: query, required: true, schema: { type: string, pattern: "^0*[1-9][0-9]*$", format: uint64 } }
      responses:
        "200":
          description: The lists include only current members, other than the sender.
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
        "404": { description: "The group does not exist, the group is a channel, or `order` does not identify a stored message.", $ref: "#/components/responses/NotFound" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/ws:
    get:
      tags: [node]
      operationId: connect
      summary: Open a WebSocket
      description: >-
        Upgrades the connection to a WebSocket (RFC 6455). docs/protocol.md describes the protocol. The upgrade succeeds even if the token is invalid.
        The server then closes the connection with the close code 4101.
      security:
        - token: []
        - {}
      parameters:
        - name: Sec-WebSocket-Protocol
          in: header
          description: "The subprotocol: `rookery.v1.json` or `rookery.v1.protobuf`. If the client offers no subprotocol, the server uses JSON."
          schema: { type: string, pattern: "^[ ,\\t]*$|(^|[ ,\\t])rookery\\.v1\\.(json|protobuf)([ ,\\t]|$)" }
      responses:
        "101": { description: "The connection is now a WebSocket." }
        "400": { description: "The client offered only unsupported subprotocols, or the handshake is malformed.", $ref: "#/components/responses/InvalidArgument" }
        "426": { $ref: "#/components/responses/UpgradeRequired" }
        "429": { description: This address has too many unauthenticated connections., $ref: "#/components/responses/RateLimited" }
        "503": { description: "The node is at capacity, or is shutting down.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/ice:
    get:
      tags: [node]
      operationId: listIceServers
      summary: List the STUN and TURN servers for a voice or video call
      description: >-
        Pass the response to `RTCPeerConnection`. Request the list again before each voice or video call, because TURN credentials expire. By default,
        they expire after one hour.
      responses:
        "200":
          description: The STUN and TURN servers. The list is empty unless the operator has set `ice-servers`.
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
                        username: { type: string, description: Present only for TURN servers. }
                        credential: { type: string, description: Present only for TURN servers. }
              example: { iceServers: [{ urls: ["stun:turn.example.org"] }] }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "429": { $ref: "#/components/responses/RateLimited" }
        "503": { $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

  /v1/nodes:
    get:
      tags: [node]
      operationId: listNodes
      summary: List the nodes that a client can connect to
      security: []
      responses:
        "200":
          description: The nodes, in order of preference.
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
      description: >-
        The probe fails with `unavailable` while an actor is stuck. An actor is the component that processes the requests of one user or group. A
        stalled disk does not make the probe fail.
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
      description: This probe tolerates shards without a leader, as long as at least one shard has a leader. `/readyz` does not tolerate leaderless shards.
      security: []
      responses:
        "200": { $ref: "#/components/responses/Status" }
        "503": { description: "The load balancer should send clients to another node.", $ref: "#/components/responses/Unavailable" }
        default: { $ref: "#/components/responses/Problem" }

components:
  securitySchemes:
    apiKey:
      type: http
      scheme: bearer
      description: An API key from `rookery ctl api-key create`. It is valid only for the calls under `/v1/server`.
    token:
      type: http
      scheme: bearer
      bearerFormat: JWT
      description: A device's token. It is valid for 24 hours by default, and only while the device is linked.
    link:
      type: apiKey
      in: query
      name: signature
      description: The signature in the URL that `POST /v1/media/{id}/links` returns. Use that URL unchanged.

  parameters:
    RemoveMedia:
      name: media
      in: query
      description: >-
        Also deletes the files that the message refers to, if the message's author uploaded them. The call returns 409 if the server no longer knows which
        files the message refers to.
      schema: { type: boolean, default: false }
    Uploader: { name: user, in: query, required: true, description: The user who owns the uploads., schema: { $ref: "#/components/schemas/UserId" } }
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
      description: >-
        A user id. Except in a GET request, it must be your own id. If the id is `.` or `..`, escape each dot as `%2E`. Browsers undo that escaping. In a
        browser, add the prefix `user:` instead, as in `user:..`. The prefix works with any id.
      schema: { $ref: "#/components/schemas/UserId" }
    GroupPath:
      name: group
      in: path
      required: true
      schema: { $ref: "#/components/schemas/GroupId" }

  responses:
    Conversations:
      description: One page of results.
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
                    order: { type: string, format: uint64, description: "The `order` to pass to `POST /v1/messages/read` if you want to reset `unread` to 0." }
                    readUpTo: { type: string, format: uint64, description: "The `order` up to which the user has read. Absent if the value is 0." }
                    unread: { type: integer, minimum: 0 }
                    muted: { type: boolean }
                    mutedUntil: { type: string, format: date-time, description: The mute's expiry time. Absent if the mute never expires. }
                    accepted: { type: boolean, description: True if the user has read or sent a message in this direct chat. }
                    last: { $ref: "#/components/schemas/HistoryFrame", description: "The newest message, with its edit applied. Present only if history is enabled." }
                    name: { type: string, description: "The name of the user or group. Present only if you set `details`." }
                    picture: { type: string, description: "The user's picture or the group's icon. Present only if you set `details`." }
                    data: { $ref: "#/components/schemas/Data" }
                    receipt: { $ref: "#/components/schemas/ListedReceipt" }
              next: { type: string, description: Pass this value as `after` to get the next page. }
              end: { type: boolean }
              unreadTotal: { type: integer, minimum: 0, description: "The sum of `unread` over all conversations, including muted conversations. If the user has more than 256 conversations, the sum on later pages can be up to 10 seconds out of date." }
    Export:
      description: A zip file. If the export fails partway through, the server aborts the response.
      headers:
        Content-Disposition: { $ref: "#/components/headers/ContentDisposition" }
      content: { application/zip: {} }
    HistoryPage:
      description: >-
        One page of messages, oldest first. Each message is followed by its edit and its reactions. A page can be short or empty and still have a
        cursor to more messages.
      content:
        application/json:
          schema:
            type: object
            required: [messages]
            properties:
              messages: { type: array, items: { $ref: "#/components/schemas/HistoryFrame" } }
              before: { type: string, description: "The cursor for older messages. Absent if there are no older messages." }
              after: { type: string, description: "The cursor for newer messages. Absent if there are no newer messages." }
    Status:
      description: OK.
      content:
        application/json:
          schema: { type: object, required: [status], properties: { status: { type: string } } }
    Problem:
      description: An error.
      content: { application/problem+json: { schema: { $ref: "#/components/schemas/Problem" } } }
    InvalidArgument:
      description: The request is invalid. `detail` identifies the invalid field.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 400 }, code: { const: invalid_argument } } }
    Unauthenticated:
      description: >-
        Authentication failed. The token is missing, invalid or expired (reason `token_expired`), the device is unlinked (`device_unlinked`), or the
        account is banned (`banned`).
      headers: { WWW-Authenticate: { $ref: "#/components/headers/WWWAuthenticate" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 401 }, code: { const: unauthenticated } } }
    PermissionDenied:
      description: The caller is not allowed to perform this action.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 403 }, code: { const: permission_denied } } }
    NotFound:
      description: The user does not exist, or you are not allowed to see the user.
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
      description: The `Tus-Resumable` header is missing, or specifies an unsupported version.
      headers: { Tus-Version: { $ref: "#/components/headers/TusVersion" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 412 }, code: { const: failed_precondition } } }
    UnsupportedMediaType:
      description: The body's content type is not `application/offset+octet-stream`.
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 415 }, code: { const: invalid_argument } } }
    RangeNotSatisfiable:
      description: The requested range is malformed, or lies outside the file.
      headers: { Content-Range: { $ref: "#/components/headers/ContentRange" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 416 }, code: { const: invalid_argument } } }
    UpgradeRequired:
      description: The request is not an upgrade to WebSocket version 13.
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
      description: >-
        The failure is temporary. Keep the upload, and retry later. The server returns this status instead of 429 or 503, because tus clients do not resume
        an upload after those statuses.
      headers: { Retry-After: { $ref: "#/components/headers/RetryAfter" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 423 }, code: { enum: [rate_limited, unavailable] } } }
    RateLimited:
      description: The rate limit is exceeded. Retry after `retryAfterMs` milliseconds.
      headers: { Retry-After: { $ref: "#/components/headers/RetryAfter" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 429 }, code: { const: rate_limited } } }
    Unavailable:
      description: The server is temporarily unavailable, so retry later. If the reason is `outcome_unknown`, the request may already have taken effect.
      headers: { Retry-After: { $ref: "#/components/headers/RetryAfter" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 503 }, code: { const: unavailable } } }
    MailboxFull:
      description: The mailbox is full. Wait `retryAfterMs` milliseconds, and then resend the messages in their original order.
      headers: { Retry-After: { $ref: "#/components/headers/RetryAfter" } }
      content:
        application/problem+json:
          schema: { $ref: "#/components/schemas/Problem", properties: { status: { const: 507 }, code: { const: mailbox_full } } }

  headers:
    RetryAfter:
      description: The number of seconds to wait before retrying.
      required: true
      schema: { type: integer, minimum: 1 }
    WWWAuthenticate:
      description: The challenge for Bearer authentication.
      required: true
      schema: { type: string, pattern: "^Bearer " }
    Location: { description: "The path of the new resource. If the server runs behind a path prefix, the path can be relative to the request's URL.", required: true, schema: { type: string, pattern: "(^|/v1/(server/)?)(media|uploads)/" } }
    ETag: { description: "The file's SHA-256 hash, in double quotes.", required: true, schema: { type: string, pattern: '^"[0-9a-f]{64}"$' } }
    CacheControl: { description: "For a signed link, the header has `public` and `s-maxage=0`. For a request with a token, the header has `private`. If a request with a token asked for `no-store`, the header also has `no-store`.", required: true, schema: { type: string, pattern: "(immutable|no-store)$" } }
    AccelExpires: { description: "Makes nginx revalidate its cached response to a signed link.", schema: { type: string, enum: ["@1"] } }
    ContentDisposition: { description: "Includes the file's name. The disposition is `inline` for raster images, audio and video.", required: true, schema: { type: string } }
    ContentSecurityPolicy: { required: true, schema: { type: string, pattern: sandbox } }
    AcceptRanges: { required: true, schema: { type: string, enum: [bytes] } }
    ContentRange: { schema: { type: string, pattern: "^bytes " } }
    TusVersion: { required: true, schema: { type: string, enum: ["1.0.0"] } }
    UploadOffset: { description: The number of bytes that are synced to disk., required: true, schema: { type: integer, minimum: 0 } }
    UploadExpires: { description: "The time at which the upload expires, unless the upload changes before then. The value is an HTTP date.", required: true, schema: { type: string } }
    RookeryMediaId: { description: The file's media id. Present once the file is synced to disk on a majority of the nodes that store it., schema: { $ref: "#/components/schemas/MediaId" } }

  schemas:
    UserId:
      type: string
      description: A user id consists of 1 to 64 characters from the set `A-Z a-z 0-9 + - _ . @`. It must not begin with `g_`.
      pattern: "^([A-Za-fh-z0-9+_.@-][A-Za-z0-9+_.@-]{0,63}|g([A-Za-z0-9+.@-][A-Za-z0-9+_.@-]{0,62})?)$"
      examples: ["+4915112345678", alice]
    DeviceId: { type: integer, format: int64, minimum: 1, maximum: 4294967295 }
    GroupId: { type: string, pattern: "^g_[A-Za-z0-9+_.@-]{1,62}$" }
    MessageId:
      type: string
      format: uuid
      pattern: "^[0-9A-Fa-f]{8}-[0-9A-Fa-f]{4}-[0-9A-Fa-f]{4}-[0-9A-Fa-f]{4}-[0-9A-Fa-f]{12}$"
      description: >-
        A UUID that the client generates. Version 7 is recommended. The id must not be all zeroes. The server accepts upper and lower case, and
        returns lower case.
    Number64:
      type: string
      pattern: "^(0|[1-9][0-9]{0,19})$"
      format: uint64
      description: An unsigned 64-bit integer.
    Duration:
      type: string
      description: A number followed by one of the units `ms`, `s`, `m` and `h`.
      pattern: "^(0|([0-9]+(\\.[0-9]+)?(ms|s|m|h))+)$"
      examples: [30s, 0.5s, 1m]
    Seq:
      description: A sequence number, such as the `seq` of a mailbox entry. Sequence numbers start at 1.
      oneOf:
        - { type: string, pattern: "^[1-9][0-9]{0,19}$", format: uint64 }
        - { type: integer, minimum: 1, maximum: 18446744073709551615 }
    Name: { type: string, maxLength: 128, format: max-128-bytes }
    NewPassword: { type: string, minLength: 2, maxLength: 256, format: 8-to-256-bytes }
    Password: { type: string, minLength: 1, maxLength: 256, format: max-256-bytes }
    IssuerToken: { type: string, minLength: 1, maxLength: 16384, format: max-16384-bytes, description: A token from the external identity provider. }
    Bytes:
      type: string
      contentEncoding: base64
      pattern: "^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}(==)?|[A-Za-z0-9+/]{3}=?)?$|^([A-Za-z0-9_-]{4})*([A-Za-z0-9_-]{2}(==)?|[A-Za-z0-9_-]{3}=?)?$"
      description: >-
        Base64-encoded bytes. The server returns the standard alphabet with padding. It also accepts the URL-safe alphabet, and values without
        padding.
    Prekey:
      type: object
      additionalProperties: false
      description: "`key` must be between 1 byte and 2 KiB. `signature` can be at most 2 KiB."
      required: [kind, id, key]
      properties:
        kind: { type: string, format: 1-to-64-bytes }
        id: { type: string, format: 1-to-64-bytes }
        key: { type: string, contentEncoding: base64, minLength: 1, allOf: [{ $ref: "#/components/schemas/Bytes" }] }
        signature: { $ref: "#/components/schemas/Bytes" }
        lastResort: { type: boolean, description: Marks a last-resort key. The server hands out this key whenever it cannot hand out a one-time key of the same kind. }
    ReportedMessages:
      type: array
      maxItems: 20
      description: >-
        The reporter's copies of the reported messages. If the chat is encrypted, the copies are decrypted. The payloads can be at most 64 KiB in
        total.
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
          description: The reporter's copies of the reported messages. If the chat is encrypted, the copies are decrypted.
          maxItems: 20
          items:
            title: ReportedMessage
            type: object
            required: [id]
            properties:
              id: { $ref: "#/components/schemas/MessageId" }
              kind: { $ref: "#/components/schemas/Kind" }
              payload: { $ref: "#/components/schemas/Bytes" }
              matches: { type: boolean, x-tristate: true, description: "When the report was filed, the server compared this message with its own copy. True if the server's copy confirmed that the reported user wrote the message. Absent if the server had no plaintext copy." }
        notice: { type: string, description: "A warning that these messages come from the reporter, and therefore do not prove what the reported user wrote." }
    PrekeyCounts:
      type: object
      required: [counts]
      properties:
        counts:
          type: object
          description: The number of one-time keys of each kind. A kind is omitted if the device has neither a one-time key nor a last-resort key of that kind.
          additionalProperties: { type: integer, minimum: 0 }
    DeviceKeyList:
      type: object
      required: [devices]
      properties:
        onceHadKeys:
          type: array
          description: The users who have ever had a device with keys. Returned only by `POST /v1/identities`.
          items: { $ref: "#/components/schemas/UserId" }
        hadKeys:
          type: array
          description: The users who currently have no device, but previously had a device with keys. Returned only by `POST /v1/identities`.
          items: { $ref: "#/components/schemas/UserId" }
        hidden:
          type: array
          description: >-
            The users whose keys the caller may not see because of the `users-cannot` setting. These users are also listed in
            `onceHadKeys` and `hadKeys`. Returned only by `POST /v1/identities`.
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
              prekeys: { type: array, maxItems: 8, items: { $ref: "#/components/schemas/Prekey" }, description: Returned only by the calls that claim prekeys. }
    Kind:
      type: string
      enum: [TEXT, IMAGE, VIDEO, AUDIO, DOCUMENT, LOCATION, CONTACT, STATUS, ENCRYPTED, CONTROL, CUSTOM]
    Conversation:
      description: "Identifies a conversation: either the other user in a direct chat, or a group."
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
        device: { $ref: "#/components/schemas/DeviceId", description: "Omitted if the message was sent through the server API (device 0)." }
    Account:
      type: object
      required: [user, name, createdAt, banned]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        name: { type: string }
        createdAt: { type: string, format: date-time }
        banned: { type: boolean }
        bannedUntil: { type: string, format: date-time, description: The ban's expiry time. Present only for a temporary ban. }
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
        bannedUntil: { type: string, format: date-time, description: The ban's expiry time. Present only for a temporary ban. }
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
              waiting: { type: integer, description: The number of entries that the device has not acked. }
    Token:
      type: object
      required: [user, device, token, expiresAt]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        device: { $ref: "#/components/schemas/DeviceId" }
        token: { type: string }
        expiresAt: { type: string, format: date-time }
        refreshToken: { type: string, description: "Returned only once for each device, normally at login. If a device has no refresh token yet, it gets one when it next renews its token with a password or an issuer token." }
        serverId: { type: string, description: "Identifies this server, and stays the same after a restore. A backend should pass the value on to the client." }
    Privacy:
      type: object
      additionalProperties: false
      properties:
        lastSeen:
          type: string
          enum: [EVERYONE, CONTACTS, NOBODY]
          description: >-
            Who can see your presence and last-seen time. `CONTACTS` means the users on your contact list, and users with whom you have exchanged
            messages in both directions.
        groups:
          type: string
          enum: [EVERYONE, CONTACTS, NOBODY]
          description: Who may add you to a group or channel. Anyone else who tries gets an error with the reason `privacy`.
        readReceipts:
          type: string
          enum: [EVERYONE, NOBODY]
          description: Which users are notified when you read their direct messages or view their status posts. This setting does not affect groups.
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
        firstDevice: { type: integer, minimum: 2, description: "The id of this account's first device. Returned by `GET /v1/users/{id}` if an earlier account had the same user id. If a message from this user id has a lower device id, an earlier account sent it." }
    Send:
      type: object
      additionalProperties: false
      required: [to]
      properties:
        id: { $ref: "#/components/schemas/MessageId" }
        to: { $ref: "#/components/schemas/Conversation" }
        kind: { $ref: "#/components/schemas/Kind", default: TEXT }
        payload: { $ref: "#/components/schemas/Bytes", description: "Opaque data, at most 64 KiB before base64 encoding." }
        payloads:
          type: array
          description: >-
            A separate payload for each device, as an alternative to `payload`. The list must have one item for each of the recipient's devices and each of
            your other devices, and no other items. The payloads can be at most 256 KiB in total. Not supported in groups.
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
        ttl: { type: string, pattern: "^(0|[1-9][0-9]{0,10})(\\.[0-9]{1,9})?s$", not: { pattern: "^0(\\.0+)?s$" }, description: "How long the message may stay queued, such as `3600s`. The value is capped at the server's `time-to-live` setting." }
        push: { type: string, enum: [NONE, NORMAL, URGENT] }
        epoch: { $ref: "#/components/schemas/SendEpoch" }
        timer: { $ref: "#/components/schemas/SendTimer" }
        knownDevice: { $ref: "#/components/schemas/DeviceId", description: "The id of a current or former device of the recipient. It identifies the account that you mean to reach. If that account was deleted and a new account has the same user id, the send fails with 404. Not supported in groups." }
    Sent:
      type: object
      required: [id, conversation, order, time]
      properties:
        id: { $ref: "#/components/schemas/MessageId" }
        conversation: { $ref: "#/components/schemas/Conversation" }
        order: { $ref: "#/components/schemas/Number64" }
        time: { $ref: "#/components/schemas/Number64" }
        duplicate: { type: boolean, description: True if the server had already accepted a message with this id. }
        payload: { description: "The payload that the recipients get. Present only if the before-send hook changed the payload.", $ref: "#/components/schemas/Bytes" }
    Frame:
      description: A frame that the server sends on the WebSocket. The object has one field, which is named after the type of the frame.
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
      description: An entry in a conversation's history or in a group's log. It has the form of a server frame, but has no `seq`.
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
        removedBy: { type: string, description: "The user who removed the message, or `*` if the backend removed it. Present only in a `delete` that the server generated." }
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
        removedBy: { type: string, description: "The user who removed the message, or `*` if the backend removed it. Present only in a `delete` that the server generated." }
        expires: { $ref: "#/components/schemas/Number64", description: "The message's expiry time, based on the `ttl` that its sender set. The format is the same as for `time`. Present only for a message in a mailbox." }
        firstDevice: { type: integer, minimum: 2, description: "The id of the first device of the sender's account. Only direct messages sent through the server API (device 0) can have this field. It is present if an earlier account had the sender's user id." }
        lifetime: { $ref: "#/components/schemas/Lifetime" }
        mentions: { type: array, maxItems: 64, items: { type: string }, description: "The ids of the mentioned users, or a marker that the server adds. Never display a message marked `*key`: it claims to carry an encryption key, so it bypassed the before-send hook or `users-cannot`. Drop a message marked `*restricted` unless it is a reaction or a deletion: its sender may send only those, but the server cannot check ciphertext." }
        payload: { $ref: "#/components/schemas/Bytes", description: "The payload. If the sender provided a separate payload for each device, this is the payload for this device." }
    Receipt:
      type: object
      required: [seq, conversation, by]
      description: >-
        `deliveredUpTo` and `readUpTo` give the `order` up to which messages were delivered and read. These values never decrease. An omitted value
        means 0.
      properties:
        seq: { $ref: "#/components/schemas/Number64" }
        conversation: { $ref: "#/components/schemas/Conversation" }
        by:
          description: The user who received or read the messages. If the value is a group id, the receipt is from all of the group's other members.
          oneOf: [{ $ref: "#/components/schemas/UserId" }, { $ref: "#/components/schemas/GroupId" }]
        deliveredUpTo: { $ref: "#/components/schemas/Number64" }
        readUpTo: { $ref: "#/components/schemas/Number64" }
        undelivered:
          type: array
          description: The messages that expired before any device acked them, as inclusive ranges of `order`.
          items:
            type: object
            properties:
              first: { $ref: "#/components/schemas/Number64" }
              last: { $ref: "#/components/schemas/Number64" }
    ListedReceipt:
      type: object
      required: [deliveredUpTo, readUpTo]
      description: The most recent receipt for the user's own messages. Present only if you set `details` and there has been a receipt.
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
        certificateReplaced: { type: array, items: { $ref: "#/components/schemas/DeviceId" }, description: The devices whose certificates were replaced. }
    StatusId: { type: string, pattern: "^s_[A-Za-z0-9_-]{12,96}$", description: "The id of a status post. The server generates these ids, and refuses any other value." }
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
    GroupIcon: { type: string, maxLength: 256, format: max-256-bytes, description: "Any text. If the value is a media id, the id must exist. The id does not expire while it is the group's icon." }
    Who: { type: string, enum: [EVERYONE, ADMINS], description: "`ADMINS` includes the owner. The default for a new group is `EVERYONE`. If a backend creates the group, `whoMayAdd` defaults to `ADMINS`." }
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
              id: { type: string, description: Use this id to revoke the invitation. The id cannot be used to join the group. }
              by: { type: string, description: The user who created the invitation. Empty if it was created through the server API. }
              expiresAt: { type: string, format: date-time }
    GroupPreview:
      type: object
      required: [group, type, name, description, icon, memberCount, by, member]
      properties:
        group: { type: string }
        type: { type: string, enum: [GROUP, CHANNEL] }
        name: { type: string }
        description: { type: string }
        icon: { type: string, description: "The group's icon. If the value is a media id, you can download the file." }
        memberCount: { type: integer }
        by: { type: string, description: "The user who created the invitation. Empty if it was created through the server API, or if you are already a member and passed an invalid code." }
        member: { type: boolean, description: True if you are already a member. }
    Role: { type: string, enum: [OWNER, ADMIN, MEMBER] }
    Encrypted:
      type: boolean
      description: >-
        Tells clients to encrypt their messages to the group. The server still accepts plaintext. Once the value is true, it cannot be changed back to
        false. A channel cannot be encrypted.
    Data:
      type: object
      additionalProperties: true
      description: >-
        A JSON object for the application's own use, at most 4 KiB in size and 16 levels deep. A write replaces the whole object. To remove the
        object, write `{}`.

    Mentions: { type: array, maxItems: 64, items: { $ref: "#/components/schemas/UserId" }, description: The mentioned members. They are notified even if they have muted the group. }

    SendMedia: { type: array, maxItems: 32, items: { $ref: "#/components/schemas/MediaId" }, description: The media ids of the files that the payload refers to. }

    SendTimer:
      description: >-
        If an encrypted payload sets the disappearing-message timer, pass the timer's duration in seconds here. The server cannot read that payload, so it
        records this value in the group's `timers`. The field is ignored unless `epoch` is also set.
      type: integer
      format: int64
      minimum: 0
      maximum: 4294967295
    Lifetime:
      description: >-
        The disappearing-message timer that the chat had when the server accepted this message. Only plaintext messages have this field. Absent if the chat
        has never had a timer. Messages that are read from the history do not have this field.
      type: object
      required: [time]
      additionalProperties: false
      properties:
        seconds: { type: integer, minimum: 1, description: The timer's duration. Absent if the timer was turned off. }
        time: { $ref: "#/components/schemas/Number64", description: The time of the message that set the timer. }
    Timers:
      description: The last 16 changes to the disappearing-message timer, oldest first.
      type: array
      items:
        title: TimerChange
        type: object
        required: [seconds, time]
        additionalProperties: false
        properties:
          seconds: { type: integer, minimum: 0, description: The timer's duration. The value 0 turns the timer off. }
          time: { $ref: "#/components/schemas/Number64", description: The time of the message that set the timer. }
    SendEpoch:
      description: >-
        The `epoch` that the sender expects the group to have. The value 0 skips the check. The server refuses this field in a message to a user or a
        channel.
      oneOf:
        - { type: string, pattern: "^(0|[1-9][0-9]{0,19})$", format: uint64 }
        - { type: integer, minimum: 0, maximum: 18446744073709551615 }
    Member:
      type: object
      required: [user, role]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        role: { $ref: "#/components/schemas/Role" }
        epoch: { $ref: "#/components/schemas/Number64", description: "The group's `epoch` when this member joined, or when the member's devices or keys last changed, whichever is later. A possible change to the devices or keys also counts. Present only in an encrypted group." }
    Group: { allOf: [{ $ref: "#/components/schemas/GroupWithoutRole" }, { required: [role] }] }
    PastVisible:
      type: boolean
      description: Whether members may read the history from before they joined. The default is false. Responses omit the field when it is false.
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
        key: { type: string, description: "The group key, which is the application's own identifier for the group. Returned only to a backend." }
        closed: { type: boolean, description: "True if a backend has closed the group. A request to change a closed group returns 409 with the reason `group_closed`. As an exception, a backend can still remove members." }
        memberCount: { type: integer, minimum: 0, description: The number of members. It can be 0 only in a closed group. }
        order: { $ref: "#/components/schemas/Number64", description: The `order` of the last message or event. }
        encrypted: { $ref: "#/components/schemas/Encrypted", description: Absent for a channel. }
        epoch: { $ref: "#/components/schemas/Number64", description: "A counter that increases when the members change. In an encrypted group, it also increases when a member's devices or keys change. Absent for a channel." }
        adminCount: { type: integer, minimum: 1, description: "The number of a channel's admins, not counting the owner. Absent if there are none. Returned only to the owner and to a backend." }
        timers: { $ref: "#/components/schemas/Timers", description: Absent if the group has never had a timer. }
        role: { $ref: "#/components/schemas/Role", description: Your role in the group. A backend has no role. }
        notAdded:
          type: array
          description: The users from the request's `members` who are not in the group. Returned only by a call that creates a group, including a retry of that call.
          items: { $ref: "#/components/schemas/NotAdded" }
    NotAdded:
      type: object
      required: [user]
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        code:
          type: string
          enum: [not_found, permission_denied, failed_precondition, rate_limited]
          description: >-
            The error code that explains why this user was not added. If you retry a call that creates a group, the response normally omits the code. A retry
            returns the code only if the call uses a group key and the user still cannot be added.
        reason: { type: string, examples: [too_many_groups, privacy, start_chats, strangers] }
    GroupSettings:
      type: object
      description: All settings of a group. A setting whose value is an empty string is omitted.
      required: [whoMaySend, whoMayAdd]
      properties:
        name: { $ref: "#/components/schemas/Name" }
        description: { $ref: "#/components/schemas/GroupDescription" }
        icon: { $ref: "#/components/schemas/GroupIcon" }
        whoMaySend: { $ref: "#/components/schemas/Who" }
        whoMayAdd: { $ref: "#/components/schemas/Who" }
        dataJson: { type: string, description: "The group's `data` as JSON text." }
        pastVisible: { $ref: "#/components/schemas/PastVisible" }
        members: { type: array, items: { $ref: "#/components/schemas/Member" }, description: Present only in a `created` event. }
    GroupEvent:
      type: object
      description: A change to a group. The event has one of the fields `created`, `added`, `removed`, `roleChanged`, `updated` and `deleted`.
      required: [group, time]
      properties: &groupEvent
        channel: { type: boolean, description: "True if the group is a channel. If a channel event arrives in a user's mailbox, the event concerns only that user, and has no `order`. All other group events have an `order`." }
        seq: { $ref: "#/components/schemas/Number64" }
        group: { $ref: "#/components/schemas/GroupId" }
        order: { $ref: "#/components/schemas/Number64" }
        time: { $ref: "#/components/schemas/Number64" }
        by: { $ref: "#/components/schemas/UserId", description: "The user who made the change. Omitted if a backend made the change, or if the server chose a new owner." }
        created: { $ref: "#/components/schemas/GroupSettings" }
        added:
          title: MembersAdded
          type: object
          properties:
            users: { type: array, items: { $ref: "#/components/schemas/UserId" } }
            roles: { type: object, additionalProperties: { $ref: "#/components/schemas/Role" }, description: "The roles of the added users, keyed by user id. Users with the role `MEMBER` are omitted." }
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
        closed: { type: boolean, description: "True if the group was closed rather than deleted. The event then has both `closed` and `deleted`. A closed group can still be read." }
    WebhookEvent:
      description: The body of a request that the server sends to a webhook or to the before-send hook. See docs/reference/webhooks.md.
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
        device: { type: integer, description: The value 0 means the server API. Absent in a receipt. }
    WebhookRecipient:
      type: object
      description: The recipient. Only one of the fields is set.
      properties:
        user: { $ref: "#/components/schemas/UserId" }
        group: { $ref: "#/components/schemas/GroupId" }
        status: { type: boolean, description: "True for a status post. Only the before-send hook receives status posts." }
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
          description: Per-device payloads. Each item replaces `payload` for one device.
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
        mentions: { type: array, maxItems: 64, items: { type: string }, description: "The ids of the mentioned users, or a marker that the server adds. Never display a message marked `*key`: it claims to carry an encryption key, so it bypassed the before-send hook or `users-cannot`. Drop a message marked `*restricted` unless it is a reaction or a deletion: its sender may send only those, but the server cannot check ciphertext." }
        removedBy: { type: string }
    WebhookReceipt:
      type: object
      description: >-
        The receipt applies to the messages that `from` sent, up to and including `order`. It does not apply to the messages listed in `undelivered`.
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
      description: This object has the same fields as `GroupEvent`. However, `time` is absent when a channel is deleted, and when a channel's members change.
      required: [group]
      properties: *groupEvent
    MediaId: { type: string, pattern: "^m_[a-z2-7]{48}$" }
    VaultVersion: { type: string, pattern: "^[1-9][0-9]{0,19}$", format: uint64, description: "The vault's version. An account never reuses a version, even after a deletion or a restore." }
    MediaType: { type: string, enum: [image, video, audio, document], default: document }
    Purge:
      type: object
      additionalProperties: false
      required: [state, removed]
      properties:
        state: { type: string, enum: [RUNNING, DONE] }
        removed: { type: integer, minimum: 0, description: "The number of messages, reactions, status posts and files removed so far. After a crash, the number can be too low." }
        warning: { type: string, description: "A warning that an earlier account had the same user id, and that the purge does not remove that account's messages. Absent if there was no such account." }
    FileName: { type: string, pattern: '^[^\x00-\x1f\x7f-\x9f]*$', description: "A file name, which must not contain control characters. The server shortens a long name to 255 bytes, and keeps the extension." }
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
      description: An error in the format of RFC 9457, extended with the error fields of Rookery's protocol.
      required: [type, title, status, code, retryable]
      properties:
        type: { type: string }
        title: { type: string }
        status: { type: integer }
        detail: { type: string, description: "A human-readable explanation. If a field is invalid, the text identifies that field." }
        code:
          type: string
          description: The error code. Later versions may add codes. If you do not recognise a code, use `retryable` to decide whether to retry.
          enum: [invalid_argument, unauthenticated, permission_denied, not_found, already_exists, failed_precondition, payload_too_large, mailbox_full, rate_limited, unavailable, internal]
        reason:
          type: string
          description: A more specific cause than `code`.
          examples: [unknown_field, token_expired, device_unlinked, device_lost, other_server, banned, invite_required, registration_closed, registration_refused, refused, unchecked, outside_issuer, no_device, wrong_password, too_many_devices, devices_mismatch, members_changed, outcome_unknown, shard_moved, sender_share, own_copies, too_many_members, too_many_groups, group_closed, identity_changed, too_many_prekeys, too_many_lookups, too_many_uploads, media_quota, disk_full, file_lost, overloaded, vault_changed, vault_full]
        retryable: { type: boolean }
        retryAfterMs: { type: integer }
        missing: { type: array, items: { $ref: "#/components/schemas/Device" } }
        extra: { type: array, items: { $ref: "#/components/schemas/Device" } }
        devices:
          type: array
          description: The user's linked devices. Present if the reason is `too_many_devices`.
          items:
            title: LinkedDevice
            type: object
            required: [device, linkedAt, lastSeen]
            properties:
              device: { $ref: "#/components/schemas/DeviceId" }
              name: { type: string }
              linkedAt: { type: string, format: date-time }
              lastSeen: { type: string, format: date-time }

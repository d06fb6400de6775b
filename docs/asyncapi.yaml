asyncapi: 3.0.0
id: urn:rookery:socket
defaultContentType: application/json
info:
  title: Rookery socket
  version: 1.0.0
  license: { name: Apache-2.0, url: 'https://www.apache.org/licenses/LICENSE-2.0' }
  description: |
    Everything live in Rookery: one WebSocket, with frames in both directions. `protocol.md` in the same folder explains
    the rules that a client has to follow; `/v1/openapi.json` of a running server describes REST.

    Two subprotocols carry the same frames: `rookery.v1.json` as JSON in text frames, `rookery.v1.msgpack` as
    MessagePack maps with the same keys in binary frames. Every frame is an object with a `type`. Both sides ignore
    unknown fields. The server answers an unknown `type` with `error` and the code `unsupported`; a client ignores it.
    `null` in an optional field of a frame means that the field is absent.
    Ids are 32 lowercase hexadecimal digits; every number of the protocol is an integer below 2^53.

servers:
  rookery:
    host: '{host}'
    pathname: '{path}'
    protocol: wss
    description: The address of the web app and REST. Use plain `ws` only on loopback or behind a proxy with TLS.
    variables:
      host: { description: Name and port of the server., default: localhost }
      path: { description: 'The path under which a proxy serves the server, such as `/chat`; mostly empty.', default: '' }

channels:
  socket:
    address: /v1/socket
    title: The socket
    description: |
      Offer the subprotocols that the client supports in `Sec-WebSocket-Protocol`; the server picks one. The first frame
      is `identify`, within five seconds. The Origin of a browser must be on the server's list. In a cluster,
      `GET /v1/gateway` advises which server to connect to.
    servers: [{ $ref: '#/servers/rookery' }]
    bindings:
      ws:
        method: GET
        query:
          type: object
          properties:
            ticket:
              type: string
              maxLength: 4096
              description: A ticket of POST /v1/tickets, instead of credentials in `identify`.
        headers:
          type: object
          properties:
            Sec-WebSocket-Protocol: { type: string, enum: [rookery.v1.json, rookery.v1.msgpack] }
        bindingVersion: 0.1.0
    x-close-codes:
      - { code: 4000, name: going_away, come_back: resume, reason: 'going away: reconnect and resume' }
      - { code: 4001, name: slow, come_back: resume, reason: 'too slow: reconnect and resume' }
      - { code: 4002, name: heartbeat_lost, come_back: resume, reason: 'no sign of life' }
      - { code: 4003, name: internal, come_back: resume, reason: 'internal error: reconnect and resume' }
      - { code: 4004, name: overloaded, come_back: resume, reason: 'overloaded: reconnect later' }
      - { code: 4100, name: identify_timeout, come_back: reauthenticate, reason: 'no identify in time' }
      - { code: 4101, name: unauthenticated, come_back: reauthenticate, reason: 'credentials refused' }
      - { code: 4102, name: token_expired, come_back: reauthenticate, reason: 'access token expired' }
      - { code: 4103, name: signed_out, come_back: reauthenticate, reason: 'signed out' }
      - { code: 4104, name: disabled, come_back: reauthenticate, reason: 'account disabled' }
      - { code: 4200, name: protocol_error, come_back: 'no', reason: 'protocol error' }
      - { code: 4201, name: too_large, come_back: 'no', reason: 'frame too large' }
      - { code: 4202, name: flood, come_back: 'no', reason: 'too many frames' }
      - { code: 4203, name: too_many_connections, come_back: 'no', reason: 'too many connections' }
    messages:
      client.identify: { $ref: '#/components/messages/client.identify' }
      client.open: { $ref: '#/components/messages/client.open' }
      client.close: { $ref: '#/components/messages/client.close' }
      client.send: { $ref: '#/components/messages/client.send' }
      client.history: { $ref: '#/components/messages/client.history' }
      client.read: { $ref: '#/components/messages/client.read' }
      client.typing: { $ref: '#/components/messages/client.typing' }
      client.watch: { $ref: '#/components/messages/client.watch' }
      client.unwatch: { $ref: '#/components/messages/client.unwatch' }
      client.status: { $ref: '#/components/messages/client.status' }
      client.refresh: { $ref: '#/components/messages/client.refresh' }
      client.ping: { $ref: '#/components/messages/client.ping' }
      client.authors: { $ref: '#/components/messages/client.authors' }
      client.view: { $ref: '#/components/messages/client.view' }
      server.welcome: { $ref: '#/components/messages/server.welcome' }
      server.opened: { $ref: '#/components/messages/server.opened' }
      server.closed: { $ref: '#/components/messages/server.closed' }
      server.entries: { $ref: '#/components/messages/server.entries' }
      server.gap: { $ref: '#/components/messages/server.gap' }
      server.reset: { $ref: '#/components/messages/server.reset' }
      server.heads: { $ref: '#/components/messages/server.heads' }
      server.ack: { $ref: '#/components/messages/server.ack' }
      server.refused: { $ref: '#/components/messages/server.refused' }
      server.page: { $ref: '#/components/messages/server.page' }
      server.read_mark: { $ref: '#/components/messages/server.read_mark' }
      server.typing: { $ref: '#/components/messages/server.typing' }
      server.presence: { $ref: '#/components/messages/server.presence' }
      server.status: { $ref: '#/components/messages/server.status' }
      server.changed: { $ref: '#/components/messages/server.changed' }
      server.latest: { $ref: '#/components/messages/server.latest' }
      server.totals: { $ref: '#/components/messages/server.totals' }
      server.blocks: { $ref: '#/components/messages/server.blocks' }
      server.view: { $ref: '#/components/messages/server.view' }
      server.receipt: { $ref: '#/components/messages/server.receipt' }
      server.draft: { $ref: '#/components/messages/server.draft' }
      server.streamed: { $ref: '#/components/messages/server.streamed' }
      server.streamed_text: { $ref: '#/components/messages/server.streamed_text' }
      server.streamed_end: { $ref: '#/components/messages/server.streamed_end' }
      server.profiles: { $ref: '#/components/messages/server.profiles' }
      server.refreshed: { $ref: '#/components/messages/server.refreshed' }
      server.pong: { $ref: '#/components/messages/server.pong' }
      server.goodbye: { $ref: '#/components/messages/server.goodbye' }
      server.error: { $ref: '#/components/messages/server.error' }

# From the point of view of the server: it receives the frames of clients, and sends the others.
operations:
  identify:
    action: receive
    channel: { $ref: '#/channels/socket' }
    messages: [{ $ref: '#/channels/socket/messages/client.identify' }]
    reply:
      channel: { $ref: '#/channels/socket' }
      messages: [{ $ref: '#/channels/socket/messages/server.welcome' }]
  open:
    action: receive
    channel: { $ref: '#/channels/socket' }
    messages: [{ $ref: '#/channels/socket/messages/client.open' }]
    reply:
      channel: { $ref: '#/channels/socket' }
      messages:
        - { $ref: '#/channels/socket/messages/server.opened' }
        - { $ref: '#/channels/socket/messages/server.reset' }
        - { $ref: '#/channels/socket/messages/server.error' }
  close:
    action: receive
    channel: { $ref: '#/channels/socket' }
    messages: [{ $ref: '#/channels/socket/messages/client.close' }]
    reply:
      channel: { $ref: '#/channels/socket' }
      messages:
        - { $ref: '#/channels/socket/messages/server.closed' }
        - { $ref: '#/channels/socket/messages/server.error' }
  send:
    action: receive
    channel: { $ref: '#/channels/socket' }
    messages: [{ $ref: '#/channels/socket/messages/client.send' }]
    reply:
      channel: { $ref: '#/channels/socket' }
      messages:
        - { $ref: '#/channels/socket/messages/server.ack' }
        - { $ref: '#/channels/socket/messages/server.refused' }
  history:
    action: receive
    channel: { $ref: '#/channels/socket' }
    messages: [{ $ref: '#/channels/socket/messages/client.history' }]
    reply:
      channel: { $ref: '#/channels/socket' }
      messages:
        - { $ref: '#/channels/socket/messages/server.page' }
        - { $ref: '#/channels/socket/messages/server.error' }
  watch:
    action: receive
    channel: { $ref: '#/channels/socket' }
    messages: [{ $ref: '#/channels/socket/messages/client.watch' }]
    reply:
      channel: { $ref: '#/channels/socket' }
      messages:
        - { $ref: '#/channels/socket/messages/server.presence' }
        - { $ref: '#/channels/socket/messages/server.error' }
  refresh:
    action: receive
    channel: { $ref: '#/channels/socket' }
    messages: [{ $ref: '#/channels/socket/messages/client.refresh' }]
    reply:
      channel: { $ref: '#/channels/socket' }
      messages:
        - { $ref: '#/channels/socket/messages/server.refreshed' }
        - { $ref: '#/channels/socket/messages/server.error' }
  ping:
    action: receive
    channel: { $ref: '#/channels/socket' }
    messages: [{ $ref: '#/channels/socket/messages/client.ping' }]
    reply:
      channel: { $ref: '#/channels/socket' }
      messages: [{ $ref: '#/channels/socket/messages/server.pong' }]
  authors:
    action: receive
    channel: { $ref: '#/channels/socket' }
    messages: [{ $ref: '#/channels/socket/messages/client.authors' }]
    reply:
      channel: { $ref: '#/channels/socket' }
      messages:
        - { $ref: '#/channels/socket/messages/server.profiles' }
        - { $ref: '#/channels/socket/messages/server.error' }
  view:
    action: receive
    channel: { $ref: '#/channels/socket' }
    messages: [{ $ref: '#/channels/socket/messages/client.view' }]
    reply:
      channel: { $ref: '#/channels/socket' }
      messages:
        - { $ref: '#/channels/socket/messages/server.view' }
        - { $ref: '#/channels/socket/messages/server.error' }
  tell:
    action: receive
    summary: Frames that the server does not answer.
    channel: { $ref: '#/channels/socket' }
    messages:
      - { $ref: '#/channels/socket/messages/client.read' }
      - { $ref: '#/channels/socket/messages/client.typing' }
      - { $ref: '#/channels/socket/messages/client.unwatch' }
      - { $ref: '#/channels/socket/messages/client.status' }
  news:
    action: send
    summary: Frames that the server sends without a request.
    channel: { $ref: '#/channels/socket' }
    messages:
      - { $ref: '#/channels/socket/messages/server.opened' }
      - { $ref: '#/channels/socket/messages/server.closed' }
      - { $ref: '#/channels/socket/messages/server.entries' }
      - { $ref: '#/channels/socket/messages/server.gap' }
      - { $ref: '#/channels/socket/messages/server.reset' }
      - { $ref: '#/channels/socket/messages/server.heads' }
      - { $ref: '#/channels/socket/messages/server.read_mark' }
      - { $ref: '#/channels/socket/messages/server.typing' }
      - { $ref: '#/channels/socket/messages/server.presence' }
      - { $ref: '#/channels/socket/messages/server.status' }
      - { $ref: '#/channels/socket/messages/server.changed' }
      - { $ref: '#/channels/socket/messages/server.latest' }
      - { $ref: '#/channels/socket/messages/server.totals' }
      - { $ref: '#/channels/socket/messages/server.blocks' }
      - { $ref: '#/channels/socket/messages/server.view' }
      - { $ref: '#/channels/socket/messages/server.receipt' }
      - { $ref: '#/channels/socket/messages/server.draft' }
      - { $ref: '#/channels/socket/messages/server.streamed' }
      - { $ref: '#/channels/socket/messages/server.streamed_text' }
      - { $ref: '#/channels/socket/messages/server.streamed_end' }
      - { $ref: '#/channels/socket/messages/server.goodbye' }
      - { $ref: '#/channels/socket/messages/server.error' }

components:
  messages:
    client.identify:
      name: identify
      summary: The first frame. Authenticates the client, by `token`, `ticket` or `?ticket=` in the address, and resumes its rooms.
      payload:
        type: object
        required: [type]
        properties:
          type: { const: identify }
          id: { $ref: '#/components/schemas/RequestId' }
          token: { type: string, maxLength: 4096, description: An access token. }
          ticket: { type: string, maxLength: 4096, description: A single-use ticket of POST /v1/tickets. }
          client: { type: string, description: "Name and version of the client, which operators see." }
          latest: { type: boolean, description: Asks for the frame `latest`. }
          previews: { type: boolean, description: "With `latest`: asks for short, less frequent previews of large rooms." }
          totals: { type: boolean, description: Asks for the frame `totals`. }
          streamed: { type: boolean, description: Asks for the frames about unfinished messages. }
          view:
            type: object
            description: Asks for a view, in place of `heads`, `totals` and `draft`.
            properties:
              rooms: { type: integer, minimum: 0, maximum: 1000, description: So many of the most recently active rooms. }
              inbox: { type: integer, minimum: 0, maximum: 100, description: So many of the newest inbox items. }
              threads: { type: integer, minimum: 0, maximum: 100, description: So many followed threads. }
              drafts: { type: boolean, description: The user's drafts. }
              later: { type: boolean, description: Scheduled messages and reminders. }
              settings: { type: boolean, description: "Preferences, notification settings and blocks." }
              only_unread_threads: { type: boolean, description: Whether a snapshot leaves out the threads without unread replies. }
              keeps: { type: boolean, description: Whether `read` leaves the inbox items that are kept new. }
              known: { type: array, items: { type: string }, description: The tags of the items that the client has. }
          resume:
            type: object
            description: The position of the client in each room.
            maxProperties: 1000
            propertyNames: { $ref: '#/components/schemas/RoomId' }
            additionalProperties: { $ref: '#/components/schemas/Resume' }
    client.open:
      name: open
      summary: Receive all entries of a room. Answered with `opened`, then the entries behind `after`, or the newest ones without it.
      payload:
        type: object
        required: [type, id, room]
        properties:
          type: { const: open }
          id: { $ref: '#/components/schemas/RequestId' }
          room: { $ref: '#/components/schemas/RoomId' }
          after: { $ref: '#/components/schemas/Position' }
          incarnation: { $ref: '#/components/schemas/Incarnation' }
          check: { $ref: '#/components/schemas/Check' }
          messages: { type: integer, minimum: 0, maximum: 500, description: "Adds so many of the newest messages, and all later ones, to the view." }
          thread: { $ref: '#/components/schemas/Seq' }
    client.view:
      name: view
      summary: Change what the connection's view shows, with the fields of `view` in `identify`. Answered with `view`.
      payload:
        type: object
        required: [type]
        properties:
          type: { const: view }
          rooms: { $ref: '#/components/messages/client.identify/payload/properties/view/properties/rooms' }
          inbox: { $ref: '#/components/messages/client.identify/payload/properties/view/properties/inbox' }
          threads: { $ref: '#/components/messages/client.identify/payload/properties/view/properties/threads' }
          drafts: { $ref: '#/components/messages/client.identify/payload/properties/view/properties/drafts' }
          later: { $ref: '#/components/messages/client.identify/payload/properties/view/properties/later' }
          settings: { $ref: '#/components/messages/client.identify/payload/properties/view/properties/settings' }
          only_unread_threads: { $ref: '#/components/messages/client.identify/payload/properties/view/properties/only_unread_threads' }
          keeps: { $ref: '#/components/messages/client.identify/payload/properties/view/properties/keeps' }
          known: { $ref: '#/components/messages/client.identify/payload/properties/view/properties/known' }
    client.close:
      name: close
      summary: Stop receiving the entries of a room. Answered with `closed`.
      payload:
        type: object
        required: [type, id, room]
        properties:
          type: { const: close }
          id: { $ref: '#/components/schemas/RequestId' }
          room: { $ref: '#/components/schemas/RoomId' }
    client.send:
      name: send
      summary: >-
        Send a message. Room, writer and `n` identify it; a repeat gets the same answer and is not stored again. A `key`
        can take the place of `writer` and `n`. Without any of them, the server numbers the message.
      payload:
        type: object
        required: [type, room, kind, body]
        dependencies: { writer: ['n'], 'n': [writer], key: { not: { required: [writer] } } }
        properties:
          type: { const: send }
          room: { $ref: '#/components/schemas/RoomId' }
          key: { $ref: '#/components/schemas/WriterId' }
          writer: { $ref: '#/components/schemas/WriterId' }
          'n': { $ref: '#/components/schemas/Counter' }
          kind: { type: string, enum: [message, reply, edit, deletion, reaction] }
          target: { $ref: '#/components/schemas/Seq' }
          body: { $ref: '#/components/schemas/Body' }
          seen: { $ref: '#/components/schemas/Position' }
          traceparent: { type: string, description: W3C trace context of the client's span. }
        if: { properties: { kind: { const: message } } }
        else: { required: [target] }
    client.history:
      name: history
      summary: Read a page of the log; without `from`, the newest one. Answered with `page`.
      payload:
        type: object
        required: [type, id, room]
        properties:
          type: { const: history }
          id: { $ref: '#/components/schemas/RequestId' }
          room: { $ref: '#/components/schemas/RoomId' }
          from:
            type: object
            description: Exactly one of the three.
            minProperties: 1
            maxProperties: 1
            additionalProperties: false
            properties:
              before: { $ref: '#/components/schemas/Position' }
              after: { $ref: '#/components/schemas/Position' }
              around: { $ref: '#/components/schemas/Position' }
          limit: { type: integer, minimum: 1, maximum: 200, default: 50 }
    client.read:
      name: read
      summary: Mark everything up to `seq` as read. The mark never moves back. All devices of the user receive `read_mark`.
      payload:
        type: object
        required: [type, room, seq]
        properties:
          type: { const: read }
          room: { $ref: '#/components/schemas/RoomId' }
          seq: { $ref: '#/components/schemas/Position' }
          thread: { $ref: '#/components/schemas/Seq' }
    client.typing:
      name: typing
      summary: The user is typing. Not stored, and ignored for rooms that are not open.
      payload:
        type: object
        required: [type, room]
        properties:
          type: { const: typing }
          room: { $ref: '#/components/schemas/RoomId' }
    client.watch:
      name: watch
      summary: >-
        Receive the presence of these users, and its changes. Answered with `presence`, in which users with whom you share no
        room are offline.
      payload:
        type: object
        required: [type, users]
        properties:
          type: { const: watch }
          users: { $ref: '#/components/schemas/Users' }
    client.authors:
      name: authors
      summary: Get the profiles of users who are or were in an open room. Answered with `profiles`.
      payload:
        type: object
        required: [type, id, room, users]
        properties:
          type: { const: authors }
          id: { $ref: '#/components/schemas/RequestId' }
          room: { $ref: '#/components/schemas/RoomId' }
          users: { type: array, maxItems: 20, items: { $ref: '#/components/schemas/UserId' } }
    client.unwatch:
      name: unwatch
      summary: Stop receiving the presence of these users.
      payload:
        type: object
        required: [type, users]
        properties:
          type: { const: unwatch }
          users: { $ref: '#/components/schemas/Users' }
    client.status:
      name: status
      summary: Set the user's status on this device.
      payload:
        type: object
        required: [type, status]
        properties:
          type: { const: status }
          status: { type: string, enum: [online, away, dnd, invisible] }
    client.refresh:
      name: refresh
      summary: Replace the access token before it expires, by a new one of the same sign-in. Answered with `refreshed`.
      payload:
        type: object
        required: [type, id, token]
        properties:
          type: { const: refresh }
          id: { $ref: '#/components/schemas/RequestId' }
          token: { type: string, maxLength: 4096 }
    client.ping:
      name: ping
      summary: Check that the connection works. Answered with `pong`.
      payload:
        type: object
        required: [type]
        properties:
          type: { const: ping }
          id: { $ref: '#/components/schemas/RequestId' }

    server.welcome:
      name: welcome
      summary: The client is identified, and may send other frames.
      payload:
        type: object
        required: [type, version, user, device, session, server_time, expires_at, heartbeat_ms, limits]
        properties:
          type: { const: welcome }
          id: { $ref: '#/components/schemas/RequestId' }
          version: { type: integer, minimum: 0, maximum: 4294967295, description: Protocol version of the server. }
          user: { $ref: '#/components/schemas/UserId' }
          device: { $ref: '#/components/schemas/DeviceId' }
          session: { $ref: '#/components/schemas/SessionId' }
          server_time: { $ref: '#/components/schemas/Millis' }
          expires_at: { $ref: '#/components/schemas/Millis' }
          heartbeat_ms: { $ref: '#/components/schemas/Duration' }
          limits: { $ref: '#/components/schemas/Limits' }
          rates: { $ref: '#/components/schemas/Rates' }
          view: { type: boolean, description: Whether the connection has the view that it has asked for. }
    server.opened:
      name: opened
      summary: The room is open. Its next entry is `after` + 1, unless a `gap` comes first. Without an `id` after a resume.
      payload:
        type: object
        required: [type, room, incarnation, durability, head, after, role]
        properties:
          type: { const: opened }
          id: { $ref: '#/components/schemas/RequestId' }
          room: { $ref: '#/components/schemas/RoomId' }
          incarnation: { $ref: '#/components/schemas/Incarnation' }
          durability: { type: string, enum: [durable, ephemeral] }
          head: { $ref: '#/components/schemas/Position' }
          after: { $ref: '#/components/schemas/Position' }
          role: { $ref: '#/components/schemas/Role' }
    server.closed:
      name: closed
      summary: The room is closed. `code` says why, if the client has not asked for it. Also for rooms that were not open.
      payload:
        type: object
        required: [type, room]
        properties:
          type: { const: closed }
          id: { $ref: '#/components/schemas/RequestId' }
          room: { $ref: '#/components/schemas/RoomId' }
          code: { $ref: '#/components/schemas/ErrorCode' }
    server.entries:
      name: entries
      summary: Entries of an open room, in order and without holes.
      payload:
        type: object
        required: [type, room, incarnation, entries]
        properties:
          type: { const: entries }
          room: { $ref: '#/components/schemas/RoomId' }
          incarnation: { $ref: '#/components/schemas/Incarnation' }
          entries: { type: array, minItems: 1, items: { $ref: '#/components/schemas/Entry' } }
    server.gap:
      name: gap
      summary: The entries above `after` and up to `upto` are not sent; read them with `history`.
      payload:
        type: object
        required: [type, room, after, upto]
        properties:
          type: { const: gap }
          room: { $ref: '#/components/schemas/RoomId' }
          after: { $ref: '#/components/schemas/Position' }
          upto: { $ref: '#/components/schemas/Position' }
    server.reset:
      name: reset
      summary: "The client's position is no longer valid: forget the room's entries, and continue behind `head`."
      payload:
        type: object
        required: [type, room, head, incarnation]
        properties:
          type: { const: reset }
          room: { $ref: '#/components/schemas/RoomId' }
          head: { $ref: '#/components/schemas/Position' }
          incarnation: { $ref: '#/components/schemas/Incarnation' }
    server.heads:
      name: heads
      summary: New entries in rooms that are not open, at most once a second for each room; and in threads that the user follows.
      payload:
        type: object
        required: [type, rooms]
        properties:
          type: { const: heads }
          rooms: { type: array, minItems: 1, items: { $ref: '#/components/schemas/Head' } }
          threads: { type: array, items: { $ref: '#/components/schemas/ThreadHead' } }
    server.ack:
      name: ack
      summary: A message is stored; in an ephemeral room, it is ordered.
      payload:
        type: object
        required: [type, room, writer, 'n', seq, at]
        properties:
          type: { const: ack }
          room: { $ref: '#/components/schemas/RoomId' }
          writer: { $ref: '#/components/schemas/WriterId' }
          'n': { $ref: '#/components/schemas/Counter' }
          seq: { $ref: '#/components/schemas/Seq' }
          at: { $ref: '#/components/schemas/Millis' }
    server.refused:
      name: refused
      summary: A message is not accepted.
      payload:
        type: object
        required: [type, room, writer, 'n', code, message, definite]
        properties:
          type: { const: refused }
          room: { $ref: '#/components/schemas/RoomId' }
          writer: { $ref: '#/components/schemas/WriterId' }
          'n': { $ref: '#/components/schemas/AnyCounter' }
          code: { $ref: '#/components/schemas/ErrorCode' }
          message: { $ref: '#/components/schemas/Message' }
          definite:
            type: boolean
            description: "Nothing was or will be stored under this `n`, and the next message may use it. Otherwise keep `n` and content together."
          expected: { $ref: '#/components/schemas/Counter' }
          seq: { $ref: '#/components/schemas/Seq' }
          retry_after_ms: { $ref: '#/components/schemas/Duration' }
        if: { properties: { code: { const: out_of_order } } }
        then: { required: [expected] }
    server.page:
      name: page
      summary: A page of the log, in order and without holes.
      payload:
        type: object
        required: [type, room, incarnation, head, first, entries]
        properties:
          type: { const: page }
          id: { $ref: '#/components/schemas/RequestId' }
          room: { $ref: '#/components/schemas/RoomId' }
          incarnation: { $ref: '#/components/schemas/Incarnation' }
          head: { $ref: '#/components/schemas/Position' }
          first: { $ref: '#/components/schemas/Position' }
          entries: { type: array, maxItems: 200, items: { $ref: '#/components/schemas/Entry' } }
    server.read_mark:
      name: read_mark
      summary: The user's read mark has moved, on this or another device.
      payload:
        type: object
        required: [type, room, seq, unread]
        properties:
          type: { const: read_mark }
          room: { $ref: '#/components/schemas/RoomId' }
          seq: { $ref: '#/components/schemas/Position' }
          unread: { $ref: '#/components/schemas/AnyCounter' }
          mentions: { $ref: '#/components/schemas/AnyCounter' }
    server.typing:
      name: typing
      summary: Somebody is typing. Stop showing it after five seconds.
      payload:
        type: object
        required: [type, room, user]
        properties:
          type: { const: typing }
          room: { $ref: '#/components/schemas/RoomId' }
          user: { $ref: '#/components/schemas/UserId' }
    server.presence:
      name: presence
      summary: The presence of watched users, or its changes.
      payload:
        type: object
        required: [type, users]
        properties:
          type: { const: presence }
          users: { type: array, minItems: 1, items: { $ref: '#/components/schemas/UserPresence' } }
    server.status:
      name: status
      summary: The user's own status, combined over all devices.
      payload:
        type: object
        required: [type, status]
        properties:
          type: { const: status }
          status: { type: string, enum: [online, away, dnd, invisible, offline] }
    server.changed:
      name: changed
      summary: Something has changed that clients read through REST. Best effort.
      payload:
        type: object
        required: [type]
        properties:
          type: { const: changed }
          profiles:
            type: array
            description: Users whose profile has changed. They are watched and may be seen, or are the user of this connection.
            items: { $ref: '#/components/schemas/UserId' }
          preferences: { type: boolean, description: "Whether the user's preferences have changed, or the answer to `GET /v1/me/keys`." }
          all: { type: boolean, description: "Whether drafts, threads and inbox states may have changed, too." }
    server.blocks:
      name: blocks
      summary: Up to 3,000 users whom the user has blocked. Sent before the first counts unless there are none, and after each change.
      payload:
        type: object
        required: [type, users]
        properties:
          type: { const: blocks }
          users: { type: array, items: { $ref: '#/components/schemas/UserId' } }
    server.view:
      name: view
      summary: Changes to the connection's view, which apply in the order of these fields.
      payload:
        type: object
        required: [type]
        properties:
          type: { const: view }
          outdated: { type: array, items: { type: string }, description: Remove the items that have one of these tags. }
          remove: { type: array, items: { type: string }, description: Remove the items whose keys begin with one of these texts. }
          items: { type: object, additionalProperties: true, description: New and replaced items by key. `null` removes the item. }
          updates: { type: object, additionalProperties: { type: object }, description: "New values of some fields, by the key of their item." }
          tags: { type: object, additionalProperties: { type: string }, description: "New tags, by the key of their item or of its part." }
          complete: { type: boolean, description: Whether this frame completes what the client has asked for. }
    server.latest:
      name: latest
      summary: >-
        The new entries of a room that is not open, before the `heads` that announces them. Best effort, and only after
        `identify` with `latest`.
      payload:
        type: object
        required: [type, room, entries]
        properties:
          type: { const: latest }
          room: { $ref: '#/components/schemas/RoomId' }
          entries: { type: array, minItems: 1, maxItems: 100, items: { $ref: '#/components/schemas/Entry' } }
    server.totals:
      name: totals
      summary: >-
        The sums over all rooms that the user has joined. Only after `identify` with `totals`, for a user in more than 100 rooms.
        It replaces the first `heads`, and comes again when a number changes.
      payload:
        type: object
        required: [type, rooms, unread_rooms, unread, mentions]
        properties:
          type: { const: totals }
          rooms: { type: integer, minimum: 0 }
          unread_rooms: { type: integer, minimum: 0 }
          unread: { type: integer, minimum: 0 }
          mentions: { type: integer, minimum: 0 }
    server.receipt:
      name: receipt
      summary: Another member has read a room up to `seq`. Best effort, and only in rooms with read receipts.
      payload:
        type: object
        required: [type, room, user, seq]
        properties:
          type: { const: receipt }
          room: { $ref: '#/components/schemas/RoomId' }
          user: { $ref: '#/components/schemas/UserId' }
          seq: { type: integer, minimum: 0 }
    server.draft:
      name: draft
      summary: One of your drafts was stored or deleted. Best effort.
      payload:
        type: object
        required: [type, room]
        properties:
          type: { const: draft }
          room: { $ref: '#/components/schemas/RoomId' }
          thread: { type: integer, minimum: 1, description: "The first message of the thread, if the draft is a reply in one." }
          version: { type: string, description: The draft's new version. Absent if the draft was deleted. }
    server.streamed:
      name: streamed
      summary: An unfinished message in an open room, with its text so far. Only after `identify` with `streamed`.
      payload:
        type: object
        required: [type, room, id, version, from, at, body]
        properties:
          type: { const: streamed }
          room: { $ref: '#/components/schemas/RoomId' }
          id: { type: string, pattern: '^[0-9a-f]{32}$' }
          version: { type: integer, minimum: 0, description: Rises when another writer starts again. }
          from: { $ref: '#/components/schemas/UserId' }
          at: { $ref: '#/components/schemas/Millis' }
          target: { $ref: '#/components/schemas/Seq' }
          asked_by: { $ref: '#/components/schemas/UserId' }
          body: { $ref: '#/components/schemas/Body' }
          status: { type: string, maxLength: 200, description: What the writer is doing. }
    server.streamed_text:
      name: streamed_text
      summary: More text of an unfinished message, or another status.
      payload:
        type: object
        required: [type, room, id, text]
        properties:
          type: { const: streamed_text }
          room: { $ref: '#/components/schemas/RoomId' }
          id: { type: string, pattern: '^[0-9a-f]{32}$' }
          text: { type: string }
          status: { type: string, maxLength: 200, description: What the writer is doing. }
    server.streamed_end:
      name: streamed_end
      summary: An unfinished message has become the entry `seq`, or is discarded.
      payload:
        type: object
        required: [type, room, id]
        properties:
          type: { const: streamed_end }
          room: { $ref: '#/components/schemas/RoomId' }
          id: { type: string, pattern: '^[0-9a-f]{32}$' }
          seq: { $ref: '#/components/schemas/Seq' }
    server.profiles:
      name: profiles
      summary: The answer to `authors`.
      payload:
        type: object
        required: [type, id, users]
        properties:
          type: { const: profiles }
          id: { $ref: '#/components/schemas/RequestId' }
          users:
            type: array
            description: Profiles as in `POST /v1/users/query`, without users who never were in the room.
            items: { type: object }
    server.refreshed:
      name: refreshed
      summary: The server has accepted the new access token.
      payload:
        type: object
        required: [type, id, expires_at]
        properties:
          type: { const: refreshed }
          id: { $ref: '#/components/schemas/RequestId' }
          expires_at: { $ref: '#/components/schemas/Millis' }
    server.pong:
      name: pong
      summary: The answer to `ping`.
      payload:
        type: object
        required: [type, server_time]
        properties:
          type: { const: pong }
          id: { $ref: '#/components/schemas/RequestId' }
          server_time: { $ref: '#/components/schemas/Millis' }
    server.goodbye:
      name: goodbye
      summary: The server is about to close the connection; the close code follows.
      payload:
        type: object
        required: [type, code, reason, reconnect, after_ms]
        properties:
          type: { const: goodbye }
          code: { type: integer, minimum: 4000, maximum: 4999, description: One of the channel's close codes. }
          reason: { $ref: '#/components/schemas/Message' }
          reconnect: { type: boolean, description: Whether to reconnect. }
          after_ms: { $ref: '#/components/schemas/Duration' }
    server.error:
      name: error
      summary: A request was refused, or a frame could not be decoded.
      payload:
        type: object
        required: [type, code, message]
        properties:
          type: { const: error }
          id: { $ref: '#/components/schemas/RequestId' }
          code: { $ref: '#/components/schemas/ErrorCode' }
          message: { $ref: '#/components/schemas/Message' }
          room: { $ref: '#/components/schemas/RoomId' }
          retry_after_ms: { $ref: '#/components/schemas/Duration' }

  schemas:
    RoomId: { type: string, pattern: '^[0-9a-f]{32}$', description: A room. }
    UserId: { type: string, pattern: '^[0-9a-f]{32}$', description: An account. }
    DeviceId: { type: string, pattern: '^[0-9a-f]{32}$', description: A sign-in of a user on one device. }
    SessionId: { type: string, pattern: '^[0-9a-f]{32}$', description: One WebSocket connection. }
    InviteId: { type: string, pattern: '^[0-9a-f]{32}$', description: An invitation; not the secret in its link. }
    FileId: { type: string, pattern: '^[0-9a-f]{32}$', description: A file or picture. }
    WriterId:
      type: string
      pattern: '^[0-9a-f]{32}$'
      description: 'Random id of one running tab or process, which numbers its messages. Belongs to one user.'
    RequestId:
      type: integer
      minimum: 0
      maximum: 9007199254740991
      description: The client's own number for a request; the answer repeats it.
    Seq: { type: integer, minimum: 1, maximum: 9007199254740991, description: Sequence number of an entry in its room. }
    Position:
      type: integer
      minimum: 0
      maximum: 9007199254740991
      description: The sequence number of an entry, or 0 for the beginning of the log.
    Counter: { type: integer, minimum: 1, maximum: 9007199254740991, description: 'Counts 1, 2, 3, … for each room and writer.' }
    AnyCounter: { type: integer, minimum: 0, maximum: 9007199254740991 }
    Millis: { type: integer, minimum: 0, maximum: 9007199254740991, description: Milliseconds since the Unix epoch. }
    Duration: { type: integer, minimum: 0, maximum: 9007199254740991, description: Milliseconds. }
    Incarnation:
      type: integer
      minimum: 0
      maximum: 9007199254740991
      description: "Changes when the log of a room begins anew: positions of another incarnation are invalid. Compare for equality only."
    Check:
      type: integer
      minimum: 0
      maximum: 9007199254740991
      description: The `at` of the entry `after`. If the log has another entry there, opening the room begins with `reset`.
    Message: { type: string, description: Text for people; do not parse it. }
    Role: { type: string, enum: [member, admin, owner] }
    Users:
      type: array
      maxItems: 500
      items: { $ref: '#/components/schemas/UserId' }
    Resume:
      type: object
      required: [after]
      properties:
        after: { $ref: '#/components/schemas/Position' }
        open:
          type: boolean
          default: false
          description: Whether to open the room again; otherwise the client receives only its head and unread count.
        incarnation: { $ref: '#/components/schemas/Incarnation' }
        check: { $ref: '#/components/schemas/Check' }
    Rate:
      type: object
      required: [per_second, burst]
      properties:
        per_second: { type: integer, minimum: 1, description: How many a second on average. }
        burst: { type: integer, minimum: 1, description: How many at once. }
    Rates:
      type: object
      description: >-
        The rate limits of the server. Beyond them, the answer is `rate_limited` and says how long to wait. Servers of the first
        release don't send them.
      properties:
        frames: { $ref: '#/components/schemas/Rate' }
        sends: { $ref: '#/components/schemas/Rate' }
        opens: { $ref: '#/components/schemas/Rate' }
        history: { $ref: '#/components/schemas/Rate' }
        pings: { $ref: '#/components/schemas/Rate' }
    Limits:
      type: object
      description: The limits that apply. A server may be configured with lower ones than the protocol's.
      required: [frame_bytes, body_bytes, open_rooms, window_sends, window_bytes, page_entries, watched_users]
      properties:
        frame_bytes: { type: integer, minimum: 1, maximum: 65536, description: Largest client frame. }
        body_bytes: { type: integer, minimum: 1, maximum: 16384, description: Largest body as compact JSON. }
        open_rooms: { type: integer, minimum: 1, maximum: 50, description: Most open rooms. }
        window_sends: { type: integer, minimum: 1, maximum: 32, description: Most unanswered sends. }
        window_bytes: { type: integer, minimum: 1, maximum: 262144, description: Most unanswered bytes of bodies. }
        page_entries: { type: integer, minimum: 1, maximum: 200, description: Most entries of a page. }
        watched_users: { type: integer, minimum: 1, maximum: 500, description: Most watched users. }
    Head:
      type: object
      required: [room, head, unread]
      properties:
        room: { $ref: '#/components/schemas/RoomId' }
        head: { $ref: '#/components/schemas/Position' }
        unread: { $ref: '#/components/schemas/AnyCounter' }
        mentions: { $ref: '#/components/schemas/AnyCounter' }
    ThreadHead:
      type: object
      description: Without `head` and `read`, a reply of the thread was deleted.
      required: [room, root]
      properties:
        room: { $ref: '#/components/schemas/RoomId' }
        root: { $ref: '#/components/schemas/Seq' }
        head: { $ref: '#/components/schemas/Seq' }
        read: { $ref: '#/components/schemas/Position' }
    UserPresence:
      type: object
      required: [user, status]
      properties:
        user: { $ref: '#/components/schemas/UserId' }
        status: { type: string, enum: [online, away, dnd, offline] }
        last_seen: { $ref: '#/components/schemas/Millis' }
    Body:
      type: object
      description: |
        The content of an entry, at most 16384 bytes as compact JSON and 16 levels deep. `message`, `reply` and `edit`:
        `{"text": …}`. `deletion`: `{}`, whatever was sent. `reaction`: `{"emoji": …, "remove": true | false}`. Keys that begin with
        `$serde_json::private::` are refused.
    Entry:
      type: object
      required: [seq, at, from, kind]
      properties:
        seq: { $ref: '#/components/schemas/Seq' }
        at: { $ref: '#/components/schemas/Millis' }
        from: { $ref: '#/components/schemas/UserId' }
        kind:
          type: string
          minLength: 1
          maxLength: 32
          description: >-
            message, reply, edit, deletion, reaction, membership, room, pins, ban_reason, commit or keys_changed.
            A client skips entries of an unknown kind.
        target: { $ref: '#/components/schemas/Seq' }
        body: { $ref: '#/components/schemas/Body' }
        masked:
          type: string
          enum: [deleted, erased]
          description: Why the body is missing.
        writer: { $ref: '#/components/schemas/WriterId' }
        'n': { $ref: '#/components/schemas/Counter' }
      oneOf: [{ required: [body] }, { required: [masked] }]
      allOf:
        - if: { properties: { kind: { const: membership } } }
          then: { properties: { body: { $ref: '#/components/schemas/MembershipChange' } } }
        - if: { properties: { kind: { const: room } } }
          then: { properties: { body: { $ref: '#/components/schemas/RoomChange' } } }
        - if: { properties: { kind: { enum: [reply, edit, deletion, reaction] } } }
          then: { required: [target] }
    MembershipChange:
      type: object
      description: The body of a membership entry. Only the server creates them.
      required: [user, change]
      properties:
        user: { $ref: '#/components/schemas/UserId' }
        change:
          type: string
          enum: [joined, invited, left, kicked, banned, unbanned, muted, unmuted, role, blocked, unblocked]
        role: { $ref: '#/components/schemas/Role' }
        until: { $ref: '#/components/schemas/Millis' }
        invite: { $ref: '#/components/schemas/InviteId' }
    RoomChange:
      type: object
      description: "The body of a room entry: the fields that have changed. Only the server creates them."
      properties:
        created: { type: boolean, description: True in the first entry of a room. }
        deleted: { type: boolean, description: True in its last entry. }
        name: { type: string }
        topic: { type: string }
        visibility: { type: string, enum: [public, private, direct] }
        history: { type: string, enum: [all, since_joined] }
        slow_mode_s: { type: integer, minimum: 0, maximum: 21600 }
        avatar:
          description: The new picture, or null if it was removed.
          oneOf: [{ $ref: '#/components/schemas/FileId' }, { type: 'null' }]
    ErrorCode:
      type: string
      description: Why a request or message was refused, in frames and in REST. Later versions may add codes.
      enum:
        - invalid
        - unsupported
        - unauthenticated
        - expired
        - forbidden
        - not_found
        - not_a_member
        - banned
        - muted
        - blocked
        - disabled
        - taken
        - conflict
        - out_of_order
        - stored
        - unknown
        - rate_limited
        - overloaded
        - too_large
        - too_many
        - invite_invalid
        - unavailable
        - internal
        - encrypted
        - stale_keys
        - rejected

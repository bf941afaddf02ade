-- Written by `shoal proxy`, which overwrites it.
--
-- This script does the parts of route options that HAProxy's rules cannot do without a reload. Requests on routes
-- without options do not run it. The formats of the map are explained in shoal's src/route/proxy_map.h.
--
-- If an action fails, HAProxy goes on with the next rule. So an action that protects a route records its consent in a
-- variable, and a later rule refuses the request without that consent.

local routes = Map.new(os.getenv("SHOAL_ROUTE_MAP"), Map._beg)

local function from_hex(digits) return string.char(tonumber(digits, 16)) end
local function to_escape(character) return string.format("%%%02X", character:byte()) end
local function decoded(text) return (text:gsub("%%(%x%x)", from_hex)) end
local function encoded(text) return (text:gsub("[^A-Za-z0-9._~-]", to_escape)) end

-- Returns a table that remembers the results of `compute`. It forgets them now and then, because routes come and go.
local function remembering(compute)
  local count = 0
  return setmetatable({}, { __index = function(known, key)
    count = count + 1
    if count > 20000 then
      for old in pairs(known) do known[old] = nil end
      count = 1
    end
    known[key] = compute(key)
    return known[key]
  end })
end

-- Registers an action for requests, and discards its result. HAProxy would leave the result on the request's Lua stack,
-- where the next action inherits it and where it makes HAProxy skip a filter.
local function action(name, arguments, run)
  core.register_action(name, { "http-req" }, function(...) run(...) end, arguments)
end

local function answer(txn, status, body)
  local headers = { ["content-type"] = { "text/plain" }, ["cache-control"] = { "no-cache" } }
  txn:done(txn:reply({ status = status, headers = headers, body = body }))
end

local function now_ms()
  local clock = core.now()
  return clock.sec * 1000 + clock.usec // 1000
end

local function is_stopping(txn)
  local stopping = txn.f:stopping() -- 2.6 gives a number.
  return stopping == true or stopping == 1
end

-- ## A cold start (src/app/proxy/cold_start.h)

local CATCH_UP_MS = 4000 -- If the sidecar has not released the requests by then, they get the saved routes.
local start_mark = os.getenv("SHOAL_START_MARK") and io.open(os.getenv("SHOAL_START_MARK"))
local started_ms = 0
if start_mark then
  start_mark:close()
  core.register_init(function() started_ms = now_ms() end)
end

local function may_be_behind(txn)
  if math.abs(now_ms() - started_ms) >= CATCH_UP_MS then txn:set_var("proc.shoal_may_be_behind", 0) end
  -- A process that is stopping gets no more updates. After a reload, its requests go on waiting in the next process.
  return tonumber(txn:get_var("proc.shoal_may_be_behind")) == 1 and not is_stopping(txn)
end

-- HAProxy cuts the wait short if the client closes its side of the connection. txn.shoal_is_early then stays set.
action("shoal_await_catch_up", 0, function(txn)
  txn:set_var("txn.shoal_is_early", true)
  while may_be_behind(txn) do core.msleep(10) end
  txn:unset_var("txn.shoal_is_early")
end)

-- ## Choosing a route

-- Returns the hosts of the routes that can match `host`, best match first. No valid name is longer than 253 bytes.
local function hosts_covering(host)
  local hosts = { host, (host:gsub("^[^.]+", "*")) }
  for dot in host:sub(-254):gmatch("()%.") do hosts[#hosts + 1] = "**" .. host:sub(-254):sub(dot) end
  hosts[#hosts + 1] = "*"
  return hosts
end

local choices = remembering(function(value)
  local choice = { key_length = tonumber(value:match("^&%?(%d+)")) }
  for conditions, route in value:gmatch("|([^|]+)|([^|]+)") do
    local headers = {}
    for name, wanted in conditions:gmatch("([^,:]+):([^,]+)") do headers[#headers + 1] = { name, decoded(wanted) } end
    choice[#choice + 1] = { headers = headers, route = route }
  end
  return choice
end)

local function has_headers(txn, headers)
  for _, header in ipairs(headers) do
    if txn.f:req_fhdr(header[1]) ~= header[2] then return false end
  end
  return true
end

-- Returns the map's value for the request's route, or nil.
local function find_route(txn, host, path)
  for _, candidate in ipairs(hosts_covering(host)) do
    local subject = candidate .. path .. "/?"
    local value = routes:lookup(subject)
    while value do
      if value:sub(1, 2) ~= "&?" then return value end
      local choice = choices[value]
      for _, one in ipairs(choice) do
        if has_headers(txn, one.headers) then return one.route end
      end
      subject = subject:sub(1, choice.key_length - 1)
      value = routes:lookup(subject)
    end
  end
end

action("shoal_choose_route", 0, function(txn)
  local route = find_route(txn, txn:get_var("txn.shoal_host") or "", txn:get_var("txn.shoal_path") or "")
  if route then txn:set_var("txn.shoal_route", route) else txn:unset_var("txn.shoal_route") end
end)

action("shoal_find_plain_route", 0, function(txn)
  local route = find_route(txn, txn:get_var("txn.shoal_host") or "", txn.sf:path())
  if route and route:find("&plain_http=", 1, true) then txn:set_var("txn.shoal_stays_plain", true) end
end)

-- ## Other spellings of a protected path (src/route/path_guards.h)

-- Returns the simplest path that a web server might take `path` for. Returns nil if servers could disagree about that,
-- as they do about the segment that ".." removes. route::canonical_path must give the same result.
local function canonical_path(path)
  for _ = 1, 3 do path = decoded(path) end
  if path:find("%%%x%x") then return nil end
  local segments, has_ended = {}, false
  for segment in path:lower():gmatch("[^/\\]+") do
    local kept = segment:match("^[^?#\0]*")
    -- This finds the end with a loop, because a pattern would take quadratic time on a long run of dots.
    local essence = kept:match("^[\1- ]*([^;]*)")
    local last = #essence
    while last > 0 and (essence:byte(last) <= 32 or essence:byte(last) == 46) do last = last - 1 end
    if last == 0 and essence:find("..", 1, true) then return nil end
    if last > 0 and not has_ended then segments[#segments + 1] = "/" .. encoded(essence:sub(1, last)) end
    has_ended = has_ended or #kept < #segment
  end
  return table.concat(segments)
end

local function has_protected_route(hosts)
  for _, host in ipairs(hosts) do
    if routes:lookup(":protected:" .. host .. "/") then return true end
  end
end

local function may_pass(txn, check)
  local own_host, own_length, own_protection, confined = check:match("^%a+:([^:]+):(%d+):(%d*):(%a*)$")
  local hosts = hosts_covering(txn:get_var("txn.shoal_host") or "")
  local path = txn:get_var("txn.shoal_path")
  path = path and canonical_path(path)
  if not path then return txn.sf:url() == "*" or (confined == "" and not has_protected_route(hosts)) end
  if routes:lookup(":ceded:" .. own_host .. ":" .. own_length .. ":" .. own_host .. path .. "/?") then return false end
  for _, host in ipairs(hosts) do
    local subject = host .. path .. "/?"
    local value = routes:lookup(":path:" .. subject)
    while value do
      local length, protection = value:match("^(%d+):(%w+)$")
      if host == own_host and tonumber(length) <= tonumber(own_length) then break end
      if protection ~= own_protection then return false end
      subject = subject:sub(1, tonumber(length) - 1)
      value = routes:lookup(":path:" .. subject)
    end
    if host == own_host then break end
  end
  return true
end

action("shoal_check_path", 0, function(txn)
  if may_pass(txn, txn:get_var("txn.shoal_path_check")) then txn:unset_var("txn.shoal_path_check") end
end)

-- ## Headers

-- Returns a table that has, for the options of a route, its list of changes of one kind.
local function header_changes(option)
  return remembering(function(options)
    local changes = {}
    for element in (options:match("&" .. option .. "=([^&]*)") or ""):gmatch("[^,]+") do
      local plus, name, value = decoded(element):match("^(%+?)([^:]+):(.*)$")
      changes[#changes + 1] = { name = name:lower(), value = value, adds = plus ~= "" }
    end
    return changes
  end)
end

local request_changes, response_changes = header_changes("request_header"), header_changes("response_header")

-- CGI, WSGI and PHP treat X_Foo and X-Foo as one header, so this removes both spellings.
local function remove_request_header(txn, name, all_names)
  txn.http:req_del_header(name)
  if not (all_names:find("_", 1, true) or name:find("_", 1, true)) then return end
  for other in all_names:gmatch("[^,]+") do
    if other:gsub("_", "-") == name:gsub("_", "-") then txn.http:req_del_header(other) end
  end
end

local function change_request(txn)
  local all_names = txn.sf:req_hdr_names()
  for _, change in ipairs(request_changes[txn:get_var("txn.shoal_options")]) do
    if change.name == "host" then
      txn.http:req_set_header("host", change.value)
    else
      if not change.adds then remove_request_header(txn, change.name, all_names) end
      if change.value ~= "" then txn.http:req_add_header(change.name, change.value) end
    end
  end
end

action("shoal_request_headers", 0, function(txn)
  if not pcall(change_request, txn) then answer(txn, 431, "The request's headers are too large.\n") end
end)

core.register_action("shoal_response_headers", { "http-res" }, function(txn)
  for _, change in ipairs(response_changes[txn:get_var("txn.shoal_options") or ""]) do
    if not change.adds then txn.http:res_del_header(change.name) end
    if change.value ~= "" then txn.http:res_add_header(change.name, change.value) end
  end
  for cookie in (txn:get_var("txn.shoal_cookies") or ""):gmatch("[^\n]+") do
    txn.http:res_add_header("set-cookie", cookie)
  end
  return act.CONTINUE -- Without a result, this action would inherit that of an earlier one.
end)

-- ## Bodies without a length

local Meter = { id = "shoal_meter", flags = filter.FLT_CFG_FL_HTX }
Meter.__index = Meter

function Meter:new() return setmetatable({}, Meter) end

function Meter:start_analyze(txn, channel)
  if channel:is_resp() then return end
  self.room = tonumber(txn:get_var("txn.shoal_max_body"))
  filter.register_data_filter(self, channel)
  txn:set_var("txn.shoal_is_metered", true)
end

-- Only an error stops the body reliably: HAProxy ignores the result filter.ERROR here, and 2.6 calls the filter again
-- with a wrong size after txn:done. After an error, HAProxy aborts the request to the worker and answers 400. A rule
-- turns that into 413.
function Meter:http_payload(txn, message)
  local size = message:input()
  self.room = self.room - size
  -- HAProxy may end the body with a mark, which counts as one byte.
  if self.room >= 0 or (self.room == -1 and #(message:body() or "") < size) then return size end
  txn:set_var("txn.shoal_is_too_large", true)
  error("a request's body exceeds max_body", 0)
end

core.register_filter("shoal_meter", Meter, function(meter) return meter end)

-- ## Authentication

local HASHING_SHARE = 0.25 -- A thread spends at most this part of its time on passwords, and serves others in the rest.
local LONGEST_TURN_MS = 2000
local PASSWORD_PATIENCE_MS = 5000
local next_turn_ms = 0

-- Makes a request wait until HAProxy itself may hash its password, which takes about `microseconds`.
local function await_turn(password, microseconds)
  local now = now_ms()
  local wait = math.max(next_turn_ms - now, 0)
  -- A much longer wait can only mean that the system's clock was set back.
  if wait > 2 * LONGEST_TURN_MS then wait = 0 end
  if wait > LONGEST_TURN_MS then return "busy" end
  -- SHA-crypt took ten times as long for a password of 500 bytes as for a short one.
  local cost_ms = microseconds / 1000 * (1 + #password / 50)
  next_turn_ms = now + wait + math.ceil(cost_ms / HASHING_SHARE)
  if wait > 0 then core.msleep(wait) end
  return "turn"
end

-- Returns shoal's answer to a question about a password (src/proxy/password_queue.h), or nil.
local function ask_shoal(address, question)
  local socket = core.tcp()
  socket:settimeout(PASSWORD_PATIENCE_MS // 1000 + 1)
  local verdict = socket:connect(address) and socket:send(question) and socket:receive("*l")
  socket:close()
  return verdict ~= "" and verdict or nil
end

-- Sets txn.shoal_verdict to right, wrong or busy. If shoal does not answer and HAProxy has the list, the verdict is
-- turn, and HAProxy checks the password. `microseconds` is 0 if HAProxy does not have the list.
action("shoal_check_password", 3, function(txn, address, list, microseconds)
  local password, cost = txn.sf:http_auth_pass(), tonumber(microseconds)
  local words = { list, (txn:get_var("txn.shoal_client") or ""):sub(1, 64), txn.sf:http_auth_user(),
    txn:get_var("txn.shoal_hash"), txn:get_var("txn.shoal_login") or "", password }
  for index, word in ipairs(words) do words[index] = encoded(word) end
  local question, began, pause = table.concat(words, " ") .. "\n", now_ms(), 50
  local verdict = ask_shoal(address, question)
  -- A connection fails at once while shoal restarts.
  while (verdict == "again" or not verdict and cost == 0) and math.abs(now_ms() - began) < PASSWORD_PATIENCE_MS do
    core.msleep(pause)
    pause = math.min(pause * 2, 400)
    verdict = ask_shoal(address, question)
  end
  if not verdict and cost > 0 then verdict = await_turn(password, cost) end
  if verdict then txn:set_var("txn.shoal_verdict", verdict == "again" and "busy" or verdict) end
end)

local function set_of(words)
  local set = {}
  for word in words:gmatch("%S+") do set[word] = true end
  return set
end

local HOP_HEADERS = "connection keep-alive proxy-connection te trailer transfer-encoding upgrade content-length "
local NOT_RELAYED = set_of(HOP_HEADERS)
local NOT_COPIED = set_of(HOP_HEADERS .. "host expect accept-encoding shoal-auth shoal-auth-again " ..
  "x-forwarded-host x-forwarded-for x-forwarded-method x-forwarded-uri x-original-url x-original-uri " ..
  "x-original-method x-real-ip")
-- A refusal loses its body if that is too long, or if the whole does not fit into one of HAProxy's buffers.
local ANSWER_SIZE_MAX, BODY_SIZE_MAX, REFUSAL_SIZE_MAX = 128000, 48000, 60000

local function original_url(txn, host, uri)
  return (txn.sf:req_fhdr("x-forwarded-proto"):lower() == "https" and "https://" or "http://") .. host .. uri
end

-- Returns the client's header lines that the server gets, and the empty line after them. HAProxy gives the names in
-- lower case. Plain searches are several times faster here than patterns.
local function copied_headers(txn)
  local text, find, kept, from, at = txn.sf:req_hdrs(), string.find, "", 1, 1
  while at < #text - 1 do
    local name, next_line = text:sub(at, find(text, ":", at, true) - 1), find(text, "\n", at, true) + 1
    if NOT_COPIED[name] or find(name, "_", 1, true) and NOT_COPIED[name:gsub("_", "-")] then
      kept, from = kept .. text:sub(from, at - 1), next_line
    end
    at = next_line
  end
  return kept .. text:sub(from)
end

local function question_for(txn, server)
  local method, host, uri = txn.sf:method(), txn.sf:req_fhdr("host"), txn.sf:pathq()
  -- A load balancer may name no client. Without a valid address here, a server might judge the proxy's own.
  local client = txn:get_var("txn.shoal_client") or "0.0.0.0"
  return "GET " .. server.target .. " HTTP/1.1\r\nhost: " .. server.host .. "\r\nshoal-auth: " .. server.name ..
    "\r\nx-forwarded-host: " .. host .. "\r\nx-forwarded-method: " .. method .. "\r\nx-forwarded-uri: " .. uri ..
    "\r\nx-original-url: " .. original_url(txn, host, uri) .. "\r\nx-original-uri: " .. uri ..
    "\r\nx-original-method: " .. method .. "\r\nx-forwarded-for: " .. client .. "\r\nx-real-ip: " .. client ..
    "\r\n" .. copied_headers(txn)
end

-- The next three functions read from HAProxy's own frontend, so the framing of a message is sound.
local function read_head(socket)
  local status = tonumber((socket:receive("*l") or ""):match("^HTTP/1%.%d (%d%d%d)"))
  local headers, size = {}, 0
  while status and size < ANSWER_SIZE_MAX do
    local line = socket:receive("*l")
    if not line then return nil end
    if line == "" then return status, headers, size end
    local name, value = line:match("^([^:]+): ?(.*)$")
    if not name then return nil end
    headers[name:lower()] = headers[name:lower()] or {}
    table.insert(headers[name:lower()], value)
    size = size + #line + 2
  end
end

local function read_chunks(socket)
  local parts, total = {}, 0
  while true do
    local size = tonumber((socket:receive("*l") or ""):match("^%x+") or "", 16)
    if size == 0 then return table.concat(parts), socket:receive("*l") == "" end
    total = total + (size or 0)
    local part = size and total <= BODY_SIZE_MAX and socket:receive(size + 2)
    if not part or #part < size + 2 then return "", false end
    parts[#parts + 1] = part:sub(1, size)
  end
end

-- Returns the body, and whether the connection is ready for another question.
local function read_body(socket, status, headers)
  if status == 204 or status == 304 then return "", true end
  if headers["transfer-encoding"] then return read_chunks(socket) end
  local length = headers["content-length"] and tonumber(headers["content-length"][1])
  if not length then return socket:receive(BODY_SIZE_MAX + 1) or "", false end
  if length == 0 or length > BODY_SIZE_MAX then return "", length == 0 end
  local body = socket:receive(length) or ""
  return body, #body == length
end

-- A thread keeps its connections to the frontend for a moment, the newest last. It cannot do so if all threads share
-- this script, because a socket works only on the thread that has opened it.
local IDLE_MS, IDLE_SOCKETS_MAX, ANSWER_PATIENCE_MS = 500, 64, 10000
local keeps_sockets = core.thread > 0 and os.getenv("SHOAL_ASKS_AUTH_SERVERS")
local idle_sockets = {}

-- An open socket would also keep an old process from exiting.
local function close_idle_sockets()
  while true do
    core.msleep(IDLE_MS)
    local now = now_ms()
    while idle_sockets[1] and math.abs(now - idle_sockets[1].since) >= IDLE_MS do
      table.remove(idle_sockets, 1).socket:close()
    end
  end
end
if keeps_sockets then core.register_task(close_idle_sockets) end

local function exchange(socket, question, may_keep)
  local status, headers, head_size
  if socket:send(question) then
    repeat status, headers, head_size = read_head(socket) until not status or status >= 200
  end
  local body, is_ready = "", false
  if status then body, is_ready = read_body(socket, status, headers) end
  if is_ready and may_keep and not headers["connection"] and #idle_sockets < IDLE_SOCKETS_MAX then
    idle_sockets[#idle_sockets + 1] = { socket = socket, since = now_ms() }
  else
    socket:close()
  end
  if status and (#body > BODY_SIZE_MAX or head_size + #body > REFUSAL_SIZE_MAX) then body = "" end
  return status, headers, body
end

-- Asks the authentication server through the frontend shoal_auth. Returns its status, headers and body, or nil.
local function ask(txn, address, question)
  -- After a reload, only a new connection reaches the process that knows the current servers.
  local may_keep = keeps_sockets and not is_stopping(txn)
  local idle = may_keep and table.remove(idle_sockets)
  if idle then
    local began = now_ms()
    local status, headers, body = exchange(idle.socket, question, may_keep)
    if (status and status ~= 502) or now_ms() - began > ANSWER_PATIENCE_MS then return status, headers, body end
    -- The server may just have closed an idle connection. The first question on a new socket gets a new connection.
    question = question:sub(1, -3) .. "shoal-auth-again: 1\r\n\r\n"
  end
  local socket = core.tcp()
  socket:settimeout(15)
  if socket:connect(address) then return exchange(socket, question, may_keep) end
  socket:close()
end

local function admit(txn, server, headers)
  local all_names = txn.sf:req_hdr_names()
  for _, name in ipairs(server.headers) do
    remove_request_header(txn, name, all_names)
    for _, value in ipairs(headers[name] or {}) do txn.http:req_add_header(name, value) end
  end
  -- The server may have renewed the client's session.
  if headers["set-cookie"] then
    local earlier = txn:get_var("txn.shoal_cookies") or ""
    txn:set_var("txn.shoal_cookies", earlier .. "\n" .. table.concat(headers["set-cookie"], "\n"))
    txn:set_var("txn.shoal_changes_response", true)
  end
  local pending = txn:get_var("txn.shoal_auth")
  local first, last = pending:find(":" .. server.name .. ":", 1, true)
  txn:set_var("txn.shoal_auth", pending:sub(1, first) .. pending:sub(last + 1))
end

-- A server's description is "NAME,HOST,TARGET,HEADERS,SIGN-IN". Each part is percent-encoded.
local servers = remembering(function(description)
  local name, host, target, headers, sign_in = description:match("^(.-),(.-),(.-),(.-),(.*)$")
  local server = { name = name, host = decoded(host), target = decoded(target), sign_in = decoded(sign_in),
    headers = {} }
  for header in decoded(headers):lower():gmatch("%S+") do table.insert(server.headers, header) end
  return server
end)

action("shoal_forward_auth", 2, function(txn, address, description)
  local server = servers[description]
  local status, headers, body = ask(txn, address, question_for(txn, server))
  if not status or status >= 500 then return end
  if status < 300 then return admit(txn, server, headers) end
  for name in pairs(NOT_RELAYED) do headers[name] = nil end
  if status == 401 and server.sign_in ~= "" then
    local url = original_url(txn, txn.sf:req_fhdr("host"), txn.sf:pathq())
    local location = server.sign_in .. (server.sign_in:sub(-1) == "=" and encoded(url) or "")
    status, body = 302, ""
    headers = { location = { location }, ["cache-control"] = { "no-store" }, ["set-cookie"] = headers["set-cookie"] }
  end
  txn:done(txn:reply({ status = status, headers = headers, body = txn.sf:method() ~= "HEAD" and body or "" }))
end)

-- Lets a request wait while its backend has no usable server. After a reload or restart HAProxy has lost its dynamic
-- servers, and `shoal sidecar` needs a moment to add them again. Without this, requests get a 503 meanwhile.
--
--   global:   lua-load /etc/haproxy/hold.lua
--             set-var proc.shoal_hold_until int(0)
--   backend:  http-request lua.shoal_hold if { nbsrv le 1 } { be_conn_free eq 0 } !{ stopping } { be_conn lt 1000 }
--                                         || { var(proc.shoal_hold_until) -m int gt 0 } { be_conn lt 1000 }
--
-- Write each rule on one line. While the sidecar restores servers it keeps proc.shoal_hold_until in the future, so that
-- a hash, a cookie or a stick table chooses among all of them. Afterwards it sets -1.
--
-- The rule may also stand in a named `defaults` section for backends. HAProxy evaluates the condition, so Lua does not
-- run while a server is free. What a frontend answers itself (monitor-uri, stats, a redirect) is not held.
--
-- A frontend that sends requests elsewhere while the backend is empty (a sorry page) waits before it chooses:
--
--   frontend: http-request lua.shoal_hold_at_start BACKEND if { nbsrv(BACKEND) lt 1 } !{ stopping }
--                                                          || { var(proc.shoal_hold_until) -m int gt 0 }
--             use_backend sorry if { nbsrv(BACKEND) lt 1 } !{ stopping }
--
-- That holds only until the servers are restored. Later an empty backend shows the page at once.
--
-- A request waits for 5 s at most, or for 30 s during a planned renewal or restart of a task of its backend. The
-- sidecar says so by keeping proc.shoal_await_HEX in the future, where HEX is the backend's name in hexadecimal.
--
-- A waiting request keeps its connection. So that an empty backend leaves connections for the others, no request waits
-- for it while three quarters of `maxconn` are in use. If a frontend or a `bind` has a lower `maxconn`, name the lowest:
--
--   global:   set-var proc.shoal_maxconn int(200)

local LONGEST_MS = 5000 -- Then the request goes on, to the 503 it would have got at once.
local RENEWAL_MS = 30000 -- This is the limit during a planned renewal.
local SETTLE_MS = 10 -- The servers get their weights one by one. Otherwise the first could get all that have waited.
local RESTORE_MS = 3000 -- After a start, the sidecar may need so long to add all servers.
local RESTORED = -1
local CROWDED = 0.75 -- This part of `maxconn` is in use.

local function now_ms()
  local now = core.now()
  return now.sec * 1000 + now.usec // 1000
end

-- HAProxy counts a server in nbsrv before it can choose it, with a consistent hash for up to a millisecond, and its
-- other threads answer 503 meanwhile. The backend's weight is what counts. be_conn_free changes after it and is cheaper,
-- but is 0 for full servers too.
local function has_server(txn, pool)
  if txn.f:nbsrv(pool) == 0 then return false end
  return txn.f:be_conn_free(pool) ~= 0 or core.backends[pool]:get_stats().weight > 0
end

-- A deadline that has passed is cleared here. With `date` in its condition, a TCP rule would wait for `inspect-delay`.
local function hold_until(txn)
  local deadline = tonumber(txn:get_var("proc.shoal_hold_until") or 0) or 0
  if deadline <= 0 or deadline > now_ms() then return deadline end
  txn:set_var("proc.shoal_hold_until", 0)
  return 0
end

-- In this order: the sidecar sets the variable before it adds the first server.
local function is_filled(txn, pool)
  return has_server(txn, pool) and hold_until(txn) <= 0
end

local function is_restored(txn, pool)
  return hold_until(txn) == RESTORED or is_filled(txn, pool)
end

-- A process that is stopping takes no more servers, so nothing comes by waiting there.
local function has_to_wait(txn, pool, is_ready)
  local stopping = txn.f:stopping() -- 2.6 gives a number.
  return (stopping == false or stopping == 0) and not is_ready(txn, pool)
end

local started_ms = 0
core.register_init(function() started_ms = now_ms() end)

-- Right after a start every backend is empty, and all requests have to wait. The sidecar gives a process its lease,
-- proc.shoal_serve_until, once it has added the servers.
local function awaits_sidecar(txn)
  return now_ms() - started_ms < RESTORE_MS and hold_until(txn) ~= RESTORED and not txn:get_var("proc.shoal_serve_until")
end

-- core.get_info is too slow to call for every waiting request, so its answer is kept for 10 ms.
local is_process_crowded, asked_ms = false, 0
local function is_crowded(txn)
  if math.abs(now_ms() - asked_ms) >= 10 then
    local info = core.get_info()
    is_process_crowded, asked_ms = info.CurrConns > CROWDED * info.Maxconn, now_ms()
  end
  local frontend_limit = tonumber(txn:get_var("proc.shoal_maxconn") or 0) or 0
  return is_process_crowded or (frontend_limit > 0 and txn.f:fe_conn(txn.f:fe_name()) > CROWDED * frontend_limit)
end

local function to_hex(character) return string.format("%02x", character:byte()) end

-- Only `shoal_hold` waits for a renewal. A frontend with a sorry page shows it.
local function is_overdue(txn, pool, waited, is_ready)
  if waited < LONGEST_MS then return false end
  if waited >= RENEWAL_MS or is_ready ~= is_filled then return true end
  return (tonumber(txn:get_var("proc.shoal_await_" .. pool:gsub(".", to_hex)) or 0) or 0) <= now_ms()
end

--- How long to wait before the next look, or nil. Looks often as long as a rebuild takes, then seldom.
local function next_pause_ms(txn, pool, begun, is_ready)
  local waited = now_ms() - begun
  if is_overdue(txn, pool, waited, is_ready) or not has_to_wait(txn, pool, is_ready) then return nil end
  if not has_server(txn, pool) and not awaits_sidecar(txn) and is_crowded(txn) then return nil end
  return waited < 500 and 10 or 50
end

local function wait_for_server(txn, pool, begun, is_ready)
  local pause = next_pause_ms(txn, pool, begun, is_ready)
  if not pause then return end
  while pause do
    core.msleep(pause)
    pause = next_pause_ms(txn, pool, begun, is_ready)
  end
  if hold_until(txn) ~= RESTORED then core.msleep(SETTLE_MS) end
end

--- The same without core.msleep, whose timer a busy HAProxy 2.6 or 2.7 loses in a `tcp-request` rule: the connection
--- would wait until `inspect-delay` ends. After act.YIELD HAProxy calls the action again.
--- Only for `mode tcp`: an action that returns nothing gets the result of the one before, so a hold that HAProxy cuts
--- short would make a later HTTP action yield for ever.
local function yield_for_server(txn, pool)
  local begun = txn:get_var("txn.shoal_held_since") or now_ms()
  local pause = next_pause_ms(txn, pool, begun, is_filled)
  if not pause and txn:get_var("txn.shoal_waits") ~= 1 then return act.CONTINUE end
  txn:set_var("txn.shoal_held_since", begun)
  txn:set_var("txn.shoal_waits", pause and 1 or 0)
  act.wake_time(pause or SETTLE_MS)
  return act.YIELD
end

core.register_action("shoal_hold", { "tcp-req", "http-req" }, function(txn)
  if not txn.http then return yield_for_server(txn, txn.f:be_name()) end
  wait_for_server(txn, txn.f:be_name(), now_ms(), is_filled)
end)

core.register_action("shoal_hold_at_start", { "tcp-req", "http-req" }, function(txn, pool)
  wait_for_server(txn, pool, started_ms, is_restored)
end, 1)

-- For `shoal proxy`: a request for a new backend waits for the reload that brings it, and goes to the next process.
core.register_action("shoal_await_reload", { "http-req" }, function(txn)
  local begun = now_ms()
  while has_to_wait(txn, nil, function() return false end) and now_ms() - begun < 3 * LONGEST_MS do core.msleep(20) end
end)

-- For `shoal proxy`: its setting proxy.error_pages may have a page for the 502 below.
local page_file = os.getenv("SHOAL_502_PAGE") and io.open(os.getenv("SHOAL_502_PAGE"))
local page_502 = page_file and page_file:read("a") or ""
if page_file then page_file:close() end

-- If a worker resets a new connection at once, only bc_err shows that. HAProxy would forget a request that waited then.
local function is_open(txn) return txn.res:may_recv() and (txn.f:bc_err() or 0) == 0 end

-- Answers 502 to a request whose worker has closed the connection.
local function answer_for_worker(txn)
  -- HAProxy itself handles a client that has left, and `timeout server`, which it measures with a clock of its own.
  local begun = txn:get_var("txn.shoal_sent_at") or txn:get_var("txn.shoal_yielded_at") or now_ms()
  local timeout, waited = txn.f:cur_server_timeout() or 0, now_ms() - begun
  if not txn.req:may_recv() or (timeout > 0 and waited >= 0.95 * timeout) then return act.CONTINUE end
  local kind, body = "text/plain", "The server did not answer.\n"
  if page_502 ~= "" then kind, body = "text/html; charset=utf-8", page_502 end
  local headers = { ["content-type"] = { kind }, ["cache-control"] = { "no-cache" } }
  txn:done(txn:reply({ status = 502, headers = headers, body = body }))
end

-- Waits for the response to a request that must not be sent again, and answers 502 if the worker closes its connection
-- instead. Without that, HAProxy repeats a request as often as `retries` allows, although that request may be what has
-- killed the workers. In the end HAProxy often closes without an answer, so that browsers and curl send it again, even
-- a POST. Failed connects do not come here, and keep all their retries.
--
-- In the shipped haproxy.cfg, the rules before this action do the waiting and set txn.shoal_sent_at, so Lua runs only
-- if no response has come. The rules do not work in a `defaults` section.
--
-- The action can also do the waiting itself, for files that have only this rule:
--
--   backend:  tcp-response content lua.shoal_last_try unless { method GET HEAD OPTIONS TRACE PUT DELETE }
--                     { var(txn.shoal_tries,0),add(1),set-var(txn.shoal_tries) -m int eq 1 }
--
-- It then does not notice a malformed response on HAProxy 2.6 and 3.0, and the request hangs.
core.register_action("shoal_last_try", { "tcp-res" }, function(txn)
  if txn.f:status() then return act.CONTINUE end
  -- HAProxy neither repeats nor drops a POST that is the first of its connection, and counts its loss as the server's.
  local is_first = txn.f:http_first_req() -- 2.6 gives a number.
  if (is_first == true or is_first == 1) and not txn:get_var("txn.shoal_tries") then return act.CONTINUE end
  if not is_open(txn) then return answer_for_worker(txn) end
  -- If the rules have stopped waiting on an open connection, the response is malformed, and HAProxy answers 502 itself.
  if txn:get_var("txn.shoal_sent_at") then return act.CONTINUE end
  txn:set_var("txn.shoal_yielded_at", txn:get_var("txn.shoal_yielded_at") or now_ms())
  return act.YIELD
end)

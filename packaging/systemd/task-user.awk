# Chooses the user and the directories of each task's unit, for the script task-user. The input is the output of
# `systemctl show`, in which an empty line ends each unit. Units are numbered in the order of the input.

function drop_in_of(unit) { return "/run/systemd/system/" property[unit, "Id"] ".d/00-shoal-user.conf" }

function text_of(path,    line, text) {
  while ((getline line <path) > 0) text = text line "\n"
  close(path)
  return text
}

function write(path, text) {
  printf "%s", text >path
  close(path)
}

# A unit's name never has a quotation mark.
function hash_of(name,    command, line) {
  command = "printf %s '" name "' | sha256sum"
  if ((command | getline line) <= 0) exit 1
  close(command)
  return substr(line, 1, 25)
}

function name_of(unit) { return substr(property[unit, "Id"], 12, length(property[unit, "Id"]) - 19) }

# This directory holds the application's data, so the rule for its name must never change. In StateDirectory, a colon or
# a backslash has a meaning of its own, and so have the names `.` and `..`.
function default_directory(name) {
  return "shoal-tasks/" (name ~ /^[A-Za-z0-9_-][A-Za-z0-9_.-]*$/ ? name : hash_of(name))
}

# A name is kept if systemd accepts it, and if none of shoal's other units has it.
function default_user(name) {
  if (name ~ /^[A-Za-z0-9_-]+$/ && length(name) <= 25 && name !~ /^(proxy|sidecar|task)$/) return "shoal-" name
  return "shoal-" hash_of(name)
}

# A change would lock a running unit out of its directories and its control socket.
function is_running(unit) { return property[unit, "MainPID"] + property[unit, "ControlPID"] > 0 }

# Returns the text of the unit's files, except for our drop-in. systemd quotes a path that has a backslash.
function other_files_of(unit,    paths, count, i, text) {
  count = split(property[unit, "FragmentPath"] " " property[unit, "DropInPaths"], paths, " ")
  for (i = 1; i <= count; i++) {
    if (gsub(/"/, "", paths[i])) gsub(/\\\\/, "\\", paths[i])
    if (paths[i] != drop_in_of(unit)) text = text text_of(paths[i])
  }
  return "\n" text
}

# Returns true if the administrator has given the setting, even with an empty value.
function is_set(unit, setting) { return files[unit] ~ ("\n[ \t]*" setting "[ \t]*=") }

function needs_user(unit) { return property[unit, "DynamicUser"] == "yes" && !has_account && !is_set(unit, "User") }

function gets_default(unit, setting) {
  return setting ~ /^(State|Cache)/ && !is_running(unit) && !is_set(unit, setting)
}

function group_of(unit) { return unit in joined ? group_of(joined[unit]) : unit }

function join(one, other) { if (group_of(one) != group_of(other)) joined[group_of(one)] = group_of(other) }

function note_directories(unit, setting,    paths, count, i) {
  count = split(gets_default(unit, setting) ? data[unit] : property[unit, setting], paths, " ")
  for (i = 1; i <= count; i++) {
    if ((setting "/" paths[i]) in owner) join(unit, owner[setting "/" paths[i]])
    owner[setting "/" paths[i]] = unit
  }
}

# Units that share a directory get the user of the one with the highest rank. A unit with a job may be about to run.
function rank_of(unit) {
  if (property[unit, "User"] ~ /^shoal-/ && is_running(unit)) return 5
  if (property[unit, "User"] ~ /^shoal-/ && !needs_user(unit)) return 4
  if (!needs_user(unit) || is_running(unit)) return 0
  if (property[unit, "User"] ~ /^shoal-/ && property[unit, "Job"] + 0 > 0 && size[group_of(unit)] > 1) return 3
  return is_set(unit, "StateDirectory") ? 1 : 2
}

function user_of(unit,    first) {
  first = leader[group_of(unit)]
  return rank_of(first) >= 3 ? property[first, "User"] : default_user(name_of(first))
}

function wanted_drop_in(unit,    text) {
  text = "[Service]\n"
  if (needs_user(unit)) text = text "User=" user_of(unit) "\n"
  if (gets_default(unit, "StateDirectory")) text = text "StateDirectory=" data[unit] "\nStateDirectoryMode=0700\n"
  # A task with a token remembers its proxies here.
  if (gets_default(unit, "CacheDirectory")) text = text "CacheDirectory=" data[unit] "\nCacheDirectoryMode=0700\n"
  return text
}

function save(unit,    path, text) {
  path = drop_in_of(unit)
  text = wanted_drop_in(unit)
  if (text != text_of(path) || property[unit, "DropInPaths"] !~ /\/00-shoal-user\.conf/) {
    write(ENVIRON["UNLOADED"], "")
    if (system("mkdir -p '/run/systemd/system/" property[unit, "Id"] ".d'") != 0) exit 1
    write(path, text)
  }
  write(ENVIRON["NOTES"] "/" property[unit, "Id"], seen[unit] "Data=" data[unit] "\n")
}

BEGIN { total = 1 }

$0 == "" { total++ }

$0 != "" {
  key = substr($0, 1, index($0, "=") - 1)
  property[total, key] = substr($0, length(key) + 2)
  if (key !~ /^(MainPID|ControlPID|Job)$/) seen[total] = seen[total] $0 "\n"
}

END {
  has_account = ("\n" text_of("/etc/passwd")) ~ /\nshoal-task:/
  # The input may have a unit twice.
  for (unit = 1; unit <= total; unit++) if (property[unit, "Id"] != "") by_id[property[unit, "Id"]] = unit
  for (id in by_id) {
    unit = by_id[id]
    files[unit] = other_files_of(unit)
    data[unit] = default_directory(name_of(unit))
    split("StateDirectory CacheDirectory LogsDirectory RuntimeDirectory", settings, " ")
    for (number in settings) note_directories(unit, settings[number])
  }
  # One directory may lie inside another.
  for (path in owner) {
    for (above = path; sub(/\/[^\/]*$/, "", above);) if (above in owner) join(owner[path], owner[above])
  }
  for (id in by_id) size[group_of(by_id[id])]++
  for (id in by_id) {
    unit = by_id[id]
    group = group_of(unit)
    lead = group in leader ? rank_of(unit) - rank_of(leader[group]) : 1
    if (lead > 0 || (lead == 0 && id < property[leader[group], "Id"])) leader[group] = unit
  }
  for (id in by_id) if (!is_running(by_id[id])) save(by_id[id])
}

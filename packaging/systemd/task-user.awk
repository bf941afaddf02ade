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

function output_of(command,    line) {
  command | getline line
  close(command)
  return line
}

# A unit's name never has a quotation mark.
function hash_of(name,    line) {
  line = output_of("printf %s '" name "' | sha256sum")
  if (line == "") exit 1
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

function has_data(unit,    path) {
  path = default_directory(name_of(unit))
  return output_of("find /var/lib/" path "/ /var/lib/private/" path "/ -mindepth 1 -print -quit 2>/dev/null") != ""
}

function is_link_to_neighbour(unit) {
  return output_of("readlink /etc/shoal/" name_of(unit) ".toml") ~ /^(\.\/|\/etc\/shoal\/)?[^\/]+$/
}

# Returns the lines with which the unit gets routes or a backend from elsewhere than its settings file.
function routes_of(unit,    lines, count, i, found) {
  count = split(files[unit] text_of("/etc/shoal/" name_of(unit) ".env"), lines, "\n")
  for (i = 1; i <= count; i++) {
    if (lines[i] ~ /^[ \t]*[#;]/) continue
    if (lines[i] ~ /SHOAL_[A-Z_]*(ROUTE|BACKEND|SERVICE|TOKEN|TOKEN_FILE)[ \t]*=| --(route|backend|service|token)/) {
      found = found lines[i] "\n"
    }
  }
  return found
}

# Of the units that share a settings file, the one with the highest claim is the original, and the others are copies.
function claim_of(unit) {
  if (is_link_to_neighbour(unit)) return routes_of(unit) == "" ? 4 * has_data(unit) : -1
  return 4 * has_data(unit) + 2 + (text_of("/etc/shoal/" name_of(unit) ".env") != "")
}

# Returns the directories that the unit gets unless it sets them itself.
function default_of(unit, setting) {
  return (unit in original) && is_set(original[unit], setting) ? property[original[unit], setting] : data[unit]
}

# A unit with other routes is another site, such as a preview, which must get neither the secrets nor the data.
function why_no_copy(unit, first,    directories) {
  if (routes_of(unit) != "" && routes_of(unit) != routes_of(first)) return "routes or a token"
  if (!is_set(unit, "StateDirectory")) return has_data(unit) ? "files in /var/lib/" data[unit] : ""
  directories = is_set(first, "StateDirectory") ? property[first, "StateDirectory"] : data[first]
  return property[unit, "StateDirectory"] == directories ? "" : "a StateDirectory"
}

# The file `list` has a line for each settings file, with its inode and its unit.
function find_copies(list,    line, words, unit, identity, sharers, first, claim, other) {
  while ((getline line <list) > 0) {
    split(line, words, " ")
    if (!(words[2] in by_id)) continue
    identity[by_id[words[2]]] = words[1]
    sharers[words[1]]++
  }
  for (unit in identity) {
    if (sharers[identity[unit]] < 2) continue
    claim[unit] = claim_of(unit)
    other = identity[unit] in first ? first[identity[unit]] : unit
    if (claim[unit] > claim[other] || (claim[unit] == claim[other] && name_of(unit) <= name_of(other))) {
      first[identity[unit]] = unit
    }
  }
  for (unit in claim) {
    other = first[identity[unit]]
    if (other == unit) continue
    line = why_no_copy(unit, other)
    seen[unit] = seen[unit] "Original=" name_of(other) "\nOwn=" line "\n"
    if (line != "") continue
    original[unit] = other
    data[unit] = data[other]
  }
}

# Returns true if the administrator has chosen the user of the unit's original, but not that of the unit.
function takes_chosen_user(unit) {
  if (!(unit in original) || is_set(unit, "User")) return 0
  return is_set(original[unit], "User") || property[original[unit], "DynamicUser"] == "no"
}

function needs_user(unit) {
  return property[unit, "DynamicUser"] == "yes" && !has_account && !is_set(unit, "User") && !takes_chosen_user(unit)
}

function gets_default(unit, setting) {
  return setting ~ /^(State|Cache)/ && !is_running(unit) && !is_set(unit, setting)
}

function group_of(unit) { return unit in joined ? group_of(joined[unit]) : unit }

function join(one, other) { if (group_of(one) != group_of(other)) joined[group_of(one)] = group_of(other) }

function note_directories(unit, setting,    paths, count, i) {
  count = split(gets_default(unit, setting) ? default_of(unit, setting) : property[unit, setting], paths, " ")
  for (i = 1; i <= count; i++) {
    if ((setting "/" paths[i]) in owner) join(unit, owner[setting "/" paths[i]])
    owner[setting "/" paths[i]] = unit
  }
}

function has_drop_in(unit) { return property[unit, "DropInPaths"] ~ /\/00-shoal-user\.conf/ }

# Without our drop-in, a unit does not start, and its User is only the one that all units of the template have.
function may_be_about_to_run(unit) { return property[unit, "Job"] + 0 > 0 && has_drop_in(unit) }

# Units that share a directory get the user of the one with the highest rank.
function rank_of(unit) {
  if (property[unit, "User"] ~ /^shoal-/ && is_running(unit)) return 5
  if (property[unit, "User"] ~ /^shoal-/ && !needs_user(unit)) return 4
  if (!needs_user(unit) || is_running(unit)) return 0
  if (property[unit, "User"] ~ /^shoal-/ && may_be_about_to_run(unit) && size[group_of(unit)] > 1) return 3
  return is_set(unit, "StateDirectory") || (unit in original) ? 1 : 2
}

function user_of(unit,    first) {
  first = leader[group_of(unit)]
  return rank_of(first) >= 3 ? property[first, "User"] : default_user(name_of(first))
}

function directory_lines(unit, setting) {
  return gets_default(unit, setting) ? setting "=" default_of(unit, setting) "\n" setting "Mode=0700\n" : ""
}

function wanted_drop_in(unit,    text) {
  text = "[Service]\n"
  if (needs_user(unit)) text = text "User=" user_of(unit) "\n"
  if (takes_chosen_user(unit)) {
    text = text "User=" (is_set(original[unit], "User") ? property[original[unit], "User"] : "") "\n"
    text = text "DynamicUser=" property[original[unit], "DynamicUser"] "\n"
  }
  # In the cache, a task remembers its proxies and releases, and has the lock of worker.before.
  text = text directory_lines(unit, "StateDirectory") directory_lines(unit, "CacheDirectory")
  if (!(unit in original)) return text
  # The later file wins, so the copy's own is named again.
  text = text "EnvironmentFile=-/etc/shoal/" name_of(original[unit]) ".env\n"
  return text "EnvironmentFile=-/etc/shoal/" name_of(unit) ".env\n"
}

function save(unit,    path, text) {
  path = drop_in_of(unit)
  text = wanted_drop_in(unit)
  if (text != text_of(path) || !has_drop_in(unit)) {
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
  }
  find_copies(ENVIRON["CONFIGURED"])
  split("StateDirectory CacheDirectory LogsDirectory RuntimeDirectory", settings, " ")
  for (id in by_id) for (number in settings) note_directories(by_id[id], settings[number])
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

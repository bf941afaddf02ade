# Runs the cores of deploy, rollout, renew and a reload together with those of the task and the sidecar.
simulator = executable('sim-changes',
  files('application.cc', 'changes_test.cc', 'commands.cc', 'laws.cc', 'proxy.cc', 'scenario.cc', 'task.cc', 'world.cc'),
  link_with: doctest_main, implicit_include_directories: false, cpp_args: doctest_args,
  dependencies: [change_dep, sidecar_dep])
test('sim-changes', simulator, timeout: 600, suite: 'sim')
test('sim-changes-sample', simulator, args: '--test-case=Every change*', env: {'SHOAL_SIM_SEEDS': '1..20'},
  timeout: 120, suite: 'sample')

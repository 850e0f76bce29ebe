# The broker's program; meson.build at the top links it so that it lands in build/ itself.
kafka_environment_sources = files('kafka_environment.c', 'kafka_listeners.c', 'kafka_variables.c')
flotillad_sources = help_sources + kafka_environment_sources + files(
  'config_check.c',
  'config_file.c',
  'config_sources.c',
  'confinement.c',
  'flotillad.c',
  'flotillad_help.c',
  'init_command.c',
  'kafka_config_page.c',
  'log_sink.c',
  'ready_line.c',
  'service_manager.c',
  'topic_rules_page.c',
)

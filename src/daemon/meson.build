# The broker's program; meson.build at the top links it so that it lands in build/ itself.
flotillad_sources = help_sources + files(
  'config_check.c',
  'config_file.c',
  'config_sources.c',
  'confinement.c',
  'flotillad.c',
  'flotillad_help.c',
  'kafka_config_page.c',
  'log_sink.c',
  'service_manager.c',
)

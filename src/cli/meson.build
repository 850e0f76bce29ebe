# The two programs; meson.build at the top links them so that they land in build/ itself.
subdir('manual')
subdir('tool')
subdir('client')
subdir('command')
flotillad_sources = manual_sources + files('config_check.c', 'config_file.c', 'config_sources.c', 'confinement.c',
  'flotillad.c', 'flotillad_help.c', 'kafka_config_page.c', 'log_sink.c', 'service_manager.c', 'tool/suggestion.c')
flotilla_sources = auth_client_sources + io_trust_sources + cli_tool_sources + cli_client_sources + cli_command_sources
flotilla_sources += manual_sources + files('flotilla.c')

# The command-line tool; meson.build at the top links it so that it lands in build/ itself.
subdir('tool')
subdir('client')
subdir('mirror')
subdir('restore')
subdir('salvage')
subdir('command')
flotilla_sources = auth_client_sources + io_trust_sources + cli_tool_sources + cli_client_sources + cli_command_sources
flotilla_sources += io_streams_sources + cli_mirror_sources + cli_restore_sources + cli_salvage_sources
flotilla_sources += help_sources + files('flotilla.c')

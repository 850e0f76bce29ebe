cmocka_dependency = dependency('cmocka')
subdir('unit')
subdir('sim')
subdir('scenario')
subdir('fuzz')
subdir('bench')
subdir('race')
subdir('integration')
subdir('chaos')

test('house', python, args: [meson.project_source_root() / 'tools' / 'check_house'], suite: 'house')
test('check_layers', python, args: files('house/test_check_layers.py'), suite: 'house')
test('ci_steps', python, args: files('house/test_ci_steps.py'), suite: 'house')
test('formats', python, args: [meson.project_source_root() / 'tools' / 'check_formats.py'], suite: 'house')
test('check_formats', python, args: files('house/test_check_formats.py'), suite: 'house', timeout: 120)
# A sanitizer's libraries check in their own way, and without optimisation there is no FORTIFY.
if get_option('b_sanitize') == 'none' and get_option('optimization') != '0'
  test('hardening', python,
    args: [meson.project_source_root() / 'tools' / 'check_hardening', flotillad, flotilla], suite: 'house')
endif

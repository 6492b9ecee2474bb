ballast_test(client_cli_test LABEL unit
  SOURCES cli_options_test.cc group_text_test.cc json_output_test.cc
          protection_test.cc status_summary_test.cc text_output_test.cc trees_test.cc
  DEPS ballast_logic test_support)

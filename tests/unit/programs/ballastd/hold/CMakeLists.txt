ballast_test(hold_test LABEL unit SOURCES hold_test.cc DEPS ballastd_logic test_support)

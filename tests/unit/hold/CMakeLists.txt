ballast_test(hold_test LABEL unit SOURCES hold_test.cc DEPS node_hold test_support)

ballast_library(common_metrics
  SOURCES exposition.cc samples.cc source.cc
  DEPS common_env PkgConfig::PROMETHEUS)

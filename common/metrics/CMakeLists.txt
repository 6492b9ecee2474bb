ballast_library(common_metrics SOURCES samples.cc DEPS common_env PkgConfig::PROMETHEUS)
ballast_library(common_metrics_log SOURCES log_metrics.cc DEPS common_metrics common_raft_folder common_raft_interface)

if(BALLAST_GRPC)
  ballast_library(common_metrics_exporter SOURCES exporter.cc DEPS common_cli common_metrics common_rpc)
endif()

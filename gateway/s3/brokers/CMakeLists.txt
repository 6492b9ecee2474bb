# Kafka and AMQP.

ballast_library(s3_broker_settings SOURCES settings.cc DEPS s3_http s3_minio_config)

if(BALLAST_GRPC)
  ballast_library(s3_brokers
    SOURCES amqp_connection.cc amqp_session.cc kafka_producer.cc probe.cc sender.cc transport.cc
    DEPS ballast_rabbitmq client common_cli s3_broker_settings s3_curl PkgConfig::RDKAFKA)
endif()

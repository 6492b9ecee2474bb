# The S3 endpoint.

# From a socket to an authenticated request with a verified body. No cluster and no gRPC.
ballast_library(s3_http
  SOURCES auth/authenticator.cc auth/digest.cc auth/post_policy.cc auth/signature_v2.cc auth/signature_v4.cc
          body/aws_chunks.cc body/checksum.cc body/crc64.cc body/form_upload.cc body/payload.cc
          http/body_reader.cc http/chunked_reader.cc http/client_stream.cc http/connection.cc
          http/connection_table.cc http/message_body.cc http/request_head.cc http/response.cc
          http/s3_error.cc http/server.cc http/tls_context.cc http/transport.cc http/uri_coding.cc
          model/target.cc
  DEPS common_base common_env Boost::headers OpenSSL::SSL)

# The XML documents of S3. Pure.
ballast_library(s3_documents
  SOURCES model/cors.cc model/lifecycle_rules.cc model/xml.cc
  DEPS s3_http pugixml::pugixml)

if(BALLAST_GRPC)
  ballast_library(s3_endpoint
    SOURCES api/bucket_calls.cc api/call.cc api/object_calls.cc api/rights.cc api/streams.cc api/upload_calls.cc
            endpoint.cc health.cc lifecycle.cc model/buckets.cc model/errors.cc model/object_facts.cc
    DEPS s3_documents client)
  ballast_library(s3_endpoint_flags SOURCES endpoint_flags.cc DEPS s3_endpoint common_cli)
  ballast_binary(s3gateway SOURCES main.cc DEPS s3_endpoint_flags client)
endif()

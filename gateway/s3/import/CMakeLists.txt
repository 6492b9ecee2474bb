# `ballast import`.
ballast_library(s3_import SOURCES import_verb.cc DEPS s3_documents client client_cli)

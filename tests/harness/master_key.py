# SPDX-License-Identifier: Apache-2.0
"""The master key that the harness gives to every ballastd, without which it would refuse SSE-S3."""

from pathlib import Path

FILE = Path(__file__).resolve().with_name("master_key.txt")
VARIABLE = "BALLASTD_ENCRYPTION_KEY_FILE"
OF_BALLASTD = {VARIABLE: str(FILE)}
OF_S3GATEWAY = {"BALLAST_S3GATEWAY_ENCRYPTION_KEY_FILE": str(FILE)}

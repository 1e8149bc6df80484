"""Prints an IAM token for ElastiCache: a signed URL that is valid for 15 minutes.

passwordCommand: python3 elasticache-token.py CACHE USER REGION
"""
import sys
from botocore.auth import SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.session import Session

cache, user, region = sys.argv[1:]
request = AWSRequest("GET", f"https://{cache}/", params={"Action": "connect", "User": user})
SigV4QueryAuth(Session().get_credentials(), "elasticache", region, expires=900).add_auth(request)
print(request.url.removeprefix("https://"))

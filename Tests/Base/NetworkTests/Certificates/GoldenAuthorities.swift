/// Certificates of authorities that openssl made for the keys of ``GoldenTokens``, as kubeadm makes them for etcd. The
/// identifier of their keys, `DE:AD:BE:EF`, follows no rule.
enum GoldenAuthorities {
    static let certificates = [
        "rsa": """
        -----BEGIN CERTIFICATE-----
        MIIC5jCCAc6gAwIBAgIUevx15LRb1amFSzdMOeamhBWPx4UwDQYJKoZIhvcNAQEL
        BQAwEjEQMA4GA1UEAwwHZXRjZC1jYTAgFw0yNjEyMjAxODEzMTZaGA8yMTI2MTEy
        NjE4MTMxNlowEjEQMA4GA1UEAwwHZXRjZC1jYTCCASIwDQYJKoZIhvcNAQEBBQAD
        ggEPADCCAQoCggEBALfjy8zUOHYRcGkWxg5LnF9gD3eKs9w7vPB2teebCETPhcdH
        QwtD7svomEV/qBHyPd1CyeAiMlpPnvOcIwMNtzJOf79bKPHsY2fM+WILBhkdjPTg
        fGJcSbd89EOu63J9y870Muat9jFlDWRg0htfhnoCEZGlJrwIEYE0yXWRxDLy12Vt
        VIQT3SqZ0xgF7cILy1bSGr2PAjb/k41v6NfVvoUx+82+1IvjOnVwGCQlzjwG8i/2
        zq7X6syq4jABkkJV8UkRWSzrFwW5ZEtnUhQ+JJy5CdraK6DjA3zIlO881Ck4I7EV
        FBnXwfOsDPy5A2oeN9zCoi5uVomjb/LZVGaVOMsCAwEAAaMyMDAwDwYDVR0TAQH/
        BAUwAwEB/zAOBgNVHQ8BAf8EBAMCAqQwDQYDVR0OBAYEBN6tvu8wDQYJKoZIhvcN
        AQELBQADggEBAEP9NkxA8CYvfkqmOKafnQ3MVGE3fpfdzKsK6fbBRtdNn12fOFir
        2tyLp7kVLbE4teGi1YMDcM6xlqTh2Nawy8laNRobOEqtthzSdtzxkOFA+gLYKqs0
        GCREIGZQxfFydF0KwlOUsguEMJ1zIaivczwHk7c3Ws6+6VtWG81tXnQSwKWwSaT3
        XgCFlv5fKzoUy0MuBWKW6wsH44NbJES5Iz2wu6SWH9ORALED+BgMgwzfUnslBxFx
        hhFsm+MmWt7H8u83zXkNvjKTVAva04prIBbJmq6LwmwguY+165WvCJA4FHWVXHv8
        TmRuJe8NE5CKGRlRnn5e3FR/OrkkXATlmvU=
        -----END CERTIFICATE-----

        """,
        "p256": """
        -----BEGIN CERTIFICATE-----
        MIIBWjCCAQCgAwIBAgIUev2QyZe57l2k6zz43bP2SpiOgdQwCgYIKoZIzj0EAwIw
        EjEQMA4GA1UEAwwHZXRjZC1jYTAgFw0yNjEyMjAxODEzMTZaGA8yMTI2MTEyNjE4
        MTMxNlowEjEQMA4GA1UEAwwHZXRjZC1jYTBZMBMGByqGSM49AgEGCCqGSM49AwEH
        A0IABJmsC2X+rS5KuLmtsGIHkpcvjWPEHfnkQQ79xdaUsq0xTKhyKH2ztpThSmbi
        zKX4gejFcbIAO8od0k9jrCltsXejMjAwMA8GA1UdEwEB/wQFMAMBAf8wDgYDVR0P
        AQH/BAQDAgKkMA0GA1UdDgQGBATerb7vMAoGCCqGSM49BAMCA0gAMEUCIFw1KwPn
        tDmJwRPMeWM6eiCEcjvrzNR7nRqohCH4ti2AAiEA+4xVy3WcQAN3W2Uiim0i22hx
        TBQezSz8XjCPVkE0eyg=
        -----END CERTIFICATE-----

        """,
        "p384": """
        -----BEGIN CERTIFICATE-----
        MIIBlzCCAR2gAwIBAgIUNPlOKgjCRbP2wi6n4cAMfHdnIfowCgYIKoZIzj0EAwIw
        EjEQMA4GA1UEAwwHZXRjZC1jYTAgFw0yNjEyMjAxODEzMTZaGA8yMTI2MTEyNjE4
        MTMxNlowEjEQMA4GA1UEAwwHZXRjZC1jYTB2MBAGByqGSM49AgEGBSuBBAAiA2IA
        BIkxADzDwApHk4mkj6yNwBNgoJHzJaE9uI+ZY7G5zSSWgjL57myTuEkt1Cu/13gB
        JD7sW/AulkmOWHluFLouDeLCgZsfjFCjHve2f8IMOzw4BQAw6Ou25W0eGUxCrCZf
        56MyMDAwDwYDVR0TAQH/BAUwAwEB/zAOBgNVHQ8BAf8EBAMCAqQwDQYDVR0OBAYE
        BN6tvu8wCgYIKoZIzj0EAwIDaAAwZQIweVfnEemD6guwhi3znJtJFWRigH59UpOC
        vkM90HiWaM9TKdElMTD05htmy/goSrzrAjEAg6a38Oj3QFT2/PrjGNvnPocJgndX
        KAGwAydsQxiqNsuHvVJpW5XShLh4ne0UiJGH
        -----END CERTIFICATE-----

        """,
    ]
}
